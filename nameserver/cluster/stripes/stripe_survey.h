#pragma once
// What health and status tell of all stripes. An empty one counts only for `codes`.
//
// Thread: the loop's; values.

#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/stripes/stripe_condition.h"

namespace dfs {

using SoundStripes = std::map<StripeId, uint64_t>;
// The epoch in which each was last checked and found whole. A head checks again after every change
// of members; this keeps a mere move from looking like trouble meanwhile. It justifies no change.

struct StripeSurvey {
  StripeCounts counts;
  size_t unchecked = 0;      // and not known to be degraded
  size_t recovering = 0;     // their manifests
  size_t together = 0;       // on fewer hosts than they could be
  size_t inFewZones = 0;     // they survive fewer failures of zones than their code promises
  std::set<ErasureCode> withoutZoneTolerance;  // of chains whose replicas have some
  std::set<NodeId> awaited;  // members of unavailable stripes that are down
  std::set<ErasureCode> codes;

  const char* availability() const {  // provided that the chains serve
    bool isWhole = counts.unavailable == 0 && counts.lostBlocks == 0 && recovering == 0;
    return isWhole ? "all data available" : "some cold data is unavailable";
  }
  bool add(const ChainInfo& chain, const Stripe& stripe, const StripeCondition& state,
           SoundStripes& sound);  // true: it is sound
};

}  // namespace dfs
