#pragma once
// Carries out what healing.h plans, tracks the progress, and ends the administrative states that
// depend on that progress (H2, H3). Stripes are healed first, and their work counts like that of
// chains.
//
// Thread: the loop's. Owner: ChainController.

#include "nameserver/cluster/stripes/stripe_driver.h"

namespace dfs {

class HealingDriver {
 public:
  HealingDriver(StepContext& context, StripeDriver& stripes) : c_(context), stripes_(stripes) {}
  KJ_DISALLOW_COPY(HealingDriver);

  bool isDue() const;
  // Healing runs on a timer, because the stores' downtime and usage change without an event.

  Task<void> run();
  Task<void> updateMoves();  // Plans as run() does, but writes nothing.
  const Moves& moves() const { return moves_; }

 private:
  Task<void> giveClasses(const StoreSummaries& stores, const Pools& pools);
  // Both arguments must outlive the task.

  NodeRole nextRole(const NodeInfo& node, const StoreSummary& store) const;

  StepContext& c_;
  StripeDriver& stripes_;
  Moves moves_;
  uint64_t lastRunMs_ = 0;
};

}  // namespace dfs
