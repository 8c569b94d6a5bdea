#pragma once
// Computes the layout that the cluster's hosts, zones and disks allow for an erasure code (Z8).
// These are pure functions.
//
// Stores that are down count for a layout, so that an outage moves nothing. Stores that are leaving
// the cluster do not count.

#include "nameserver/cluster/spread.h"
#include "nameserver/cluster/store_registry.h"

namespace dfs {

inline constexpr size_t kCodesInUseMax = 8;
// This bounds the stripes of a chain, and so the size of a store's view.

struct StripeLayout {
  StripeLayout(const View& view, const Spread& spread, ErasureCode code);

  bool isSingleHost = false;  // If true, each store counts as a host in the next three fields.
  size_t hosts = 0;
  StorageClass storageClass = StorageClass::ANY;
  // HDD if enough hosts have a hard disk, or if the code consists of plain copies.

  FailureTolerance tolerance = {};  // The most that the stores allow, which is what is promised.
  size_t perZoneMax = 0;
  // The most positions that one zone may have without breaking that promise.
};

bool keepsZonePromise(const Spread& spread, const StripeLayout& layout, const Stripe& stripe);
// Returns whether the stripe's targets survive as many zone failures as the layout promises.
// Nothing is encoded into a stripe whose targets do not.

std::string stripeObstacle(const View& view, const Spread& spread, const StoreSummaries& stores,
                           const std::set<ErasureCode>& inUse, ErasureCode code);
// Returns the text for StripeOutlook::obstacle. `inUse` has the codes of all stripes.

StripeOutlook stripeOutlookOf(const View& view, const StoreRegistry& registry,
                              const std::set<ErasureCode>& inUse, ErasureCode code);

}  // namespace dfs
