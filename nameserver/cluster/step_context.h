#pragma once
// The state that the phases of the ChainController's step share, and the commands with which they
// change stores and chains.
//
// Thread: the loop's. Owner: ChainController, so no two writes overlap. Each write throws if
// leadership is lost, and its outcome is then unknown.

#include "common/async/work_budget.h"
#include "nameserver/cluster/proposer.h"
#include "nameserver/cluster/view_publisher.h"

namespace dfs {

inline constexpr size_t kRecordsPerSlice = 4096;
// How many chains or stores are visited without a pause.

inline constexpr size_t kRecordsPerMove = 8;
// Applying the rules to one chain takes as long as visiting this many records.

struct StepContext {
  Clock& clock;
  ClusterState& state;
  StoreRegistry& registry;
  ViewPublisher& publisher;
  Proposer& proposer;
  WorkBudget budget{clock.timer(), kRecordsPerSlice};
  const View& view = publisher.view();

  Task<Errno> putChains(std::vector<ChainInfo> chains, bool losesData = false);
  // Writes the chains in as many commands as needed, and stops at the first that is refused. The
  // view is published after each command.

  // After these three, the caller must refresh the view.
  Task<Errno> putNode(const NodeInfo& node);
  Task<Errno> putPoolSettings(uint8_t replicas, bool useClasses);
  // Zero and false leave the respective setting unchanged.

  Task<Errno> putProtection(const Protection& protection);

  ChainInfo foundChain(ChainId id, NodeId finder);
  // Makes the record of a chain that only the store `finder` knows, after a restore (H6).

  StorageClass classToRecord(StorageClass recorded, StorageClass reported) const;
  // A store's recorded class stays. The reported one counts only if none is recorded (J1).
};

}  // namespace dfs
