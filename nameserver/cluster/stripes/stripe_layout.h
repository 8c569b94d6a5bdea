#pragma once
// What the cluster's hosts, zones and disks allow for a code (Z8). Pure functions.
//
// Stores that are away count for a layout, so that an outage moves nothing; those that leave do not.

#include "nameserver/cluster/spread.h"
#include "nameserver/cluster/store_registry.h"

namespace dfs {

inline constexpr size_t kCodesInUseMax = 8;  // bounds the stripes of a chain, and so a store's view

struct StripeLayout {
  StripeLayout(const View& view, const Spread& spread, ErasureCode code);

  bool isSingleHost = false;  // then each store counts as a host in the next three
  size_t hosts = 0;
  StorageClass storageClass =
      StorageClass::ANY;  // HDD if enough hosts have one, or for plain copies
  FailureTolerance tolerance = {};  // the most that these allow: the promise
  size_t perZoneMax = 0;            // positions: the most that keep it
};

bool keepsZonePromise(const Spread& spread, const StripeLayout& layout, const Stripe& stripe);
// By its targets. Nothing is encoded into a stripe that does not.

std::string stripeObstacle(const View& view, const Spread& spread, const StoreSummaries& stores,
                           const std::set<ErasureCode>& inUse, ErasureCode code);
// As in StripeOutlook. inUse: the codes of all stripes.

StripeOutlook stripeOutlookOf(const View& view, const StoreRegistry& registry,
                              const std::set<ErasureCode>& inUse, ErasureCode code);

}  // namespace dfs
