#pragma once
// The changes of a stripe that follow from reports, as opposed to choices (Z8, Z9). Pure functions;
// the caller raises the chain's epoch.
//
// Invariants:
//   1. Only a report of the chain's current epoch drops a source, clears a mark or ends a stripe.
//   2. No store that is in service and reports fragments is dropped, so none is added again at once.
//   3. While manifests are lost, nobody is dropped and no stale seal begins to count.

#include "nameserver/cluster/stripes/stripe_condition.h"

namespace dfs {

struct ReportEffect {
  bool needsEpoch = false;  // even if the stripe is unchanged
  bool recoversManifests = false;
};
ReportEffect followReport(Stripe& stripe, const StripeCondition& state);
bool isProvenEmpty(const StripeCondition& state);

void makeTarget(Stripe& stripe, NodeId node, uint8_t position);  // a source keeps its mark

bool lacksHolder(const ChainInfo* chain, NodeId node, const StripePosition& held);
// That store is not listed for it, and the record has room. `chain` may be null.
Stripe& addHolder(ChainInfo& chain, ErasureCode code, StripeMember holder);
// As the first of its position. A stripe that was unknown begins closed. REQUIRES: lacksHolder().

}  // namespace dfs
