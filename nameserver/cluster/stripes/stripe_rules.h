#pragma once
// The changes of a stripe that follow from reports, as opposed to choices (Z8, Z9). Pure functions;
// the caller raises the chain's epoch.
//
// Invariants:
//   1. Only a report from the chain's current epoch drops a source, clears a stale mark or ends a
//      stripe.
//   2. A store that is in service and reports fragments is never dropped, so no store is added
//      again at once.
//   3. While manifests are lost, no member is dropped and no stale seal begins to count.

#include "nameserver/cluster/stripes/stripe_condition.h"

namespace dfs {

struct ReportEffect {
  bool needsEpoch = false;  // The chain needs a new epoch even if the stripe is unchanged.
  bool recoversManifests = false;
};
ReportEffect followReport(Stripe& stripe, const StripeCondition& state);
bool isProvenEmpty(const StripeCondition& state);

void makeTarget(Stripe& stripe, NodeId node, uint8_t position);
// A source that becomes the target keeps its stale mark.

bool lacksHolder(const ChainInfo* chain, NodeId node, const StripePosition& held);
// Returns whether the store is not listed for the position `held`, and the stripe's record has room
// for it. `chain` may be null.

Stripe& addHolder(ChainInfo& chain, ErasureCode code, StripeMember holder);
// Adds `holder` as the first member of its position. If the stripe was unknown, it is created
// closed. REQUIRES: lacksHolder().

}  // namespace dfs
