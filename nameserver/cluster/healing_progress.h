#pragma once
// Adds up the data that a plan of healing.h leaves to be copied, and records why a move is stuck.
// It makes no decisions.
//
// Thread: the loop's. Owner: the plan. The state and the result outlive this object.

#include "nameserver/cluster/healing_state.h"

namespace dfs {

class HealingProgress {
 public:
  HealingProgress(HealingState& state, Healing& result) : state_(state), result_(result) {}
  KJ_DISALLOW_COPY(HealingProgress);

  void noteUntaken(ChainId chain, Obstacle why) { untaken_[chain] = why; }
  // Records that the chain needs a new member, and that no store qualifies.
  Obstacle whyUntaken(ChainId chain) const {
    return untaken_.contains(chain) ? untaken_.at(chain) : Obstacle::NONE;
  }
  void noteChainOfAllClasses() { hasChainsOfAll_ = true; }

  void tally(const ChainInfo& chain);  // Takes the chain in its planned configuration.
  void tallyGrowth(const ChainInfo& chain, Obstacle why);
  // Counts a chain that waits for a higher replica count.

  void tallyFilling();  // Call this after all chains have been tallied.

 private:
  HealingState& state_;
  Healing& result_;
  std::map<ChainId, Obstacle> untaken_;
  bool hasChainsOfAll_ = false;
  bool underWay_ = false, othersAway_ = false;  // Each is true if it holds for some chain.
};

}  // namespace dfs
