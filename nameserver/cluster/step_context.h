#pragma once
// What the phases of the ChainController's step share. All of it outlives them.

#include "common/async/work_budget.h"
#include "nameserver/cluster/view_writer.h"

namespace dfs {

inline constexpr size_t kRecordsPerSlice = 4096;  // chains or stores visited without a pause
inline constexpr size_t kRecordsPerMove = 8;      // visited in the time that a chain's rules take

struct StepContext {
  Clock& clock;
  ClusterState& state;
  StoreRegistry& registry;
  ViewPublisher& publisher;
  StepTrigger& trigger;
  ViewWriter writer;
  WorkBudget budget{clock.timer(), kRecordsPerSlice};
  const View& view = publisher.view();
};

}  // namespace dfs
