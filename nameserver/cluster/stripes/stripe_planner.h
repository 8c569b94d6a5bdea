#pragma once
// Which stripes are made, changed and removed (Z8). As with healing.h, no move is remembered, so
// each goes on under whichever name server leads.
//
// A position gets another target, in this order: for one that is missing, lost, leaving or cannot be
// filled, in the least redundant stripes first; to spread the stripe or to reach its class; to even
// out how full the stores are. An empty stripe is not healed, but removed and made anew.
//
// Invariants, beside those of stripe_rules.h and stripe_stores.h:
//   1. Targets are added only while the chain serves and k positions are within reach.
//   2. A store gets kChainsComingMax degraded positions at a time, and as many others.
//   3. Without need only one position of a sound stripe moves, and none while its chain resyncs.
//   4. A move is taken back only if its target fails, or for a FILLING source, which has returned or
//      is no longer drained. No move that evens out begins at such a store.

#include "nameserver/cluster/stripes/stripe_survey.h"

namespace dfs {

struct StripeWishes {
  std::set<StripeId> wanted = {};
  bool areComplete = true;  // false: a new leader may not have heard of all yet
  uint64_t round = 0;       // differs from plan to plan
  Horizon horizon = Horizon::NEXT_STEP;
};

struct StripePlan {
  Healing healing;  // its `lacking` is unused
  bool recoversManifests = false;
  std::map<NodeId, int64_t> bytesComing;  // as in StoreSummary
  StripeSurvey survey;                    // before the changes
};

StripePlan planStripes(const View& view, const StoreSummaries& stores, const StripeWishes& wishes,
                       SoundStripes& sound);
// REQUIRES: all members are in the view, and each live store is listed for what it reports.
Task<StripePlan> planStripesInSlices(const View& view, const StoreSummaries& stores,
                                     const StripeWishes& wishes, SoundStripes& sound,
                                     WorkBudget& budget);
// REQUIRES: the arguments outlive it, and the view's stores and chains do not change meanwhile.

}  // namespace dfs
