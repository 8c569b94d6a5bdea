#include "nameserver/cluster/healing_progress.h"

#include <algorithm>

namespace dfs {

void HealingProgress::tally(const ChainInfo& chain) {
  if (state_.atRest(chain)) return;
  auto coming = membersOf(chain, [&](auto& m) { return state_.comes(chain, m); });
  auto bytes = coming.empty() ? state_.bytesOf(chain) : state_.missingAt(chain, coming[0]);
  auto why = state_.atSource(chain);
  if (why == Obstacle::NONE && coming.empty()) {
    auto awaited =
        membersOf(chain, [&](auto& m) { return !isServing(m) && state_.stays(chain, m); });
    why = untaken_.count(chain.id) != 0 ? untaken_[chain.id]
          : awaited.empty()             ? Obstacle::NONE
                                        : Obstacle::OTHERS_AWAY;
  }
  bool told = false;
  auto count = [&](Work& work) {
    work.add({1, bytes, why != Obstacle::NONE, why});
    told = true;
  };
  for (auto& m : chain.members) {
    auto& s = state_.store(m.node);
    if (s.summary.lost || s.duty == Duty::DRAINING ||
        (s.duty == Duty::FILLING && state_.comes(chain, m)))
      count(result_.ofStore[m.node]);
  }
  if (chain.members.size() < chain.replicas) count(result_.lacking);
  if (!told && !coming.empty() && !lacksReplicas(chain)) count(result_.evening);
  if (why == Obstacle::OTHERS_AWAY) othersAway_ = true;
  if (why == Obstacle::NONE) underWay_ = true;
}

void HealingProgress::tallyGrowth(const ChainInfo& chain, Obstacle why) {
  if (chain.members.size() < chain.replicas) return;  // tally() counts it
  result_.lacking.add({1, state_.bytesOf(chain), why != Obstacle::NONE, why});
  if (why == Obstacle::NONE) underWay_ = true;
}

void HealingProgress::tallyFilling() {
  // A store has its share when nothing more comes to it, though all chains could give.
  for (const auto* one : state_.everything().all) {
    const auto& s = *one;
    if (s.duty != Duty::FILLING || !s.summary.alive ||
        (state_.isCounted() && !underWay_ && !othersAway_))
      continue;
    auto& work = result_.ofStore[s.id];
    auto mean = (hasChainsOfAll_ ? state_.everything() : state_.groupOf(s.storageClass)).mean;
    work.bytes += static_cast<uint64_t>(std::max(0.0, (mean - s.fill()) * s.capacity));
    if (work.chains == 0 && othersAway_) work.why = Obstacle::OTHERS_AWAY;
  }
}

}  // namespace dfs
