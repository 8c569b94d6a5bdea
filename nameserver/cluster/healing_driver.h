#pragma once
// Carries out what healing.h plans, tracks its progress, and ends the administrative states that
// depend on it (H2, H3).
//
// Thread: the loop's. Owner: ChainController.

#include "nameserver/cluster/step_context.h"

namespace dfs {

class HealingDriver {
 public:
  explicit HealingDriver(StepContext& context) : c_(context) {}
  KJ_DISALLOW_COPY(HealingDriver);

  bool isDue() const;  // how long stores are absent, and how full, changes without an event
  Task<void> run();
  Task<void> updateMoves();  // plans as run() does, and writes nothing
  const Moves& moves() const { return moves_; }

 private:
  Task<void> giveClasses(const StoreSummaries& stores, const Pools& pools);  // both outlive it
  NodeRole nextRole(const NodeInfo& node, const StoreSummary& store) const;

  StepContext& c_;
  Moves moves_;
  uint64_t lastRunMs_ = 0;
};

}  // namespace dfs
