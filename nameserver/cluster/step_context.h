#pragma once
// What the phases of the ChainController's step share, and their commands that change stores and chains.
//
// Thread: the loop's. Owner: ChainController, so no two writes overlap. Each write throws if
// leadership is lost, and its outcome is then unknown.

#include "common/async/work_budget.h"
#include "nameserver/cluster/proposer.h"
#include "nameserver/cluster/view_publisher.h"

namespace dfs {

inline constexpr size_t kRecordsPerSlice = 4096;  // chains or stores visited without a pause
inline constexpr size_t kRecordsPerMove = 8;      // visited in the time that a chain's rules take

struct StepContext {
  Clock& clock;
  ClusterState& state;
  StoreRegistry& registry;
  ViewPublisher& publisher;
  Proposer& proposer;
  WorkBudget budget{clock.timer(), kRecordsPerSlice};
  const View& view = publisher.view();

  Task<Errno> putChains(std::vector<ChainInfo> chains, bool losesData = false);
  // In as many commands as it takes, up to the first that is refused. Each one is published.

  // After these the caller refreshes the view.
  Task<Errno> putNode(const NodeInfo& node);
  Task<Errno> putPoolSettings(uint8_t replicas, bool useClasses);  // 0, false: unchanged
  Task<Errno> putProtection(const Protection& protection);

  ChainInfo foundChain(ChainId id, NodeId finder);  // one that only this store knows (H6)
  StorageClass classToRecord(StorageClass recorded, StorageClass reported) const;  // J1
};

}  // namespace dfs
