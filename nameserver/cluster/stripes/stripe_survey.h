#pragma once
// The summary of all stripes for health and status. An empty stripe counts only for `codes`.
//
// Thread: the loop's; values.

#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/stripes/stripe_condition.h"

namespace dfs {

using SoundStripes = std::map<StripeId, uint64_t>;
// The epoch in which each stripe was last checked and found intact. A head checks again after every
// change of members, and this record keeps a mere move from looking like a problem meanwhile. It
// must not be used to justify a change.

struct StripeSurvey {
  StripeCounts counts;
  size_t unchecked = 0;   // Stripes that are neither checked nor known to be degraded.
  size_t recovering = 0;  // Stripes whose manifests are being recovered.
  size_t together = 0;    // Stripes that are on fewer hosts than they could be.
  size_t inFewZones = 0;  // Stripes that survive fewer zone failures than their code promises.
  std::set<ErasureCode> withoutZoneTolerance;
  // Codes that survive no zone failure, in chains whose replicas do survive one.

  std::set<NodeId> awaited;  // The members of unavailable stripes that are down.
  std::set<ErasureCode> codes;

  const char* availability() const {  // Assumes that the chains are serving.
    bool isWhole = counts.unavailable == 0 && counts.lostBlocks == 0 && recovering == 0;
    return isWhole ? "all data available" : "some cold data is unavailable";
  }
  bool add(const ChainInfo& chain, const Stripe& stripe, const StripeCondition& state,
           SoundStripes& sound);  // Returns whether the stripe is sound.
};

}  // namespace dfs
