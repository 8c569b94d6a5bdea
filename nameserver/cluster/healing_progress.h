#pragma once
// Adds up what a plan of healing.h leaves to be copied, and why it stands still. It decides nothing.
//
// Thread: the loop's. Owner: the plan, which outlives it with the state and the result.

#include "nameserver/cluster/healing_state.h"

namespace dfs {

class HealingProgress {
 public:
  HealingProgress(HealingState& state, Healing& result) : state_(state), result_(result) {}
  KJ_DISALLOW_COPY(HealingProgress);

  void noteUntaken(ChainId chain, Obstacle why) { untaken_[chain] = why; }
  // It needs a member, and no store can be one.
  Obstacle whyUntaken(ChainId chain) const {
    return untaken_.contains(chain) ? untaken_.at(chain) : Obstacle::NONE;
  }
  void noteChainOfAllClasses() { hasChainsOfAll_ = true; }

  void tally(const ChainInfo& chain);  // as it is planned
  void tallyGrowth(const ChainInfo& chain, Obstacle why);  // of one that awaits a higher count
  void tallyFilling();                 // after all chains

 private:
  HealingState& state_;
  Healing& result_;
  std::map<ChainId, Obstacle> untaken_;
  bool hasChainsOfAll_ = false;
  bool underWay_ = false, othersAway_ = false;  // of some chain
};

}  // namespace dfs
