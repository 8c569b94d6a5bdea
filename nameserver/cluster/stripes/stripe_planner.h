#pragma once
// Plans which stripes are created, changed and removed (Z8). As with healing.h, no move is
// remembered, so each continues under whichever name server leads.
//
// A position gets a new target for these reasons, in order of priority. First, its target is
// missing, lost, leaving or cannot be filled; the least redundant stripes go first. Second, the
// move spreads the stripe or brings it to its class. Third, the move balances how full the stores
// are. An empty stripe is not healed, but removed and created again.
//
// Invariants, besides those of stripe_rules.h and stripe_stores.h:
//   1. Targets are added only while the chain serves and k positions are reachable.
//   2. At a time, a store receives at most kChainsComingMax degraded positions, and as many others.
//   3. Optional moves affect only one position of a sound stripe at a time, and none while its
//      chain resyncs.
//   4. A move is reversed only if its target fails, or in favour of a FILLING source, which has
//      returned or whose drain was cancelled. No balancing move begins at such a store.

#include "nameserver/cluster/stripes/stripe_survey.h"

namespace dfs {

struct StripeWishes {
  std::set<StripeId> wanted = {};
  bool areComplete = true;
  // False while a new leader may not have heard of all wanted stripes yet.

  uint64_t round = 0;  // Differs from plan to plan.
  Horizon horizon = Horizon::NEXT_STEP;
};

struct StripePlan {
  Healing healing;  // Its field `lacking` is unused.
  bool recoversManifests = false;
  std::map<NodeId, int64_t> bytesComing;  // The values for StoreSummary::fragmentBytesComing.
  StripeSurvey survey;                    // Describes the stripes before the changes.
};

StripePlan planStripes(const View& view, const StoreSummaries& stores, const StripeWishes& wishes,
                       SoundStripes& sound);
// REQUIRES: all members are in the view, and each live store is a member of every position for
// which it reports fragments.

Task<StripePlan> planStripesInSlices(const View& view, const StoreSummaries& stores,
                                     const StripeWishes& wishes, SoundStripes& sound,
                                     WorkBudget& budget);
// REQUIRES: the arguments outlive the task, and the view's stores and chains do not change
// meanwhile.

}  // namespace dfs
