#pragma once
// Computes what the stores offer to a policy: the space, the failures that its data survives, or
// the reason why the policy cannot be met.
//
// Thread: the loop's; pure.

#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/store_registry.h"

namespace dfs {

PolicyOutlook outlookOf(const View& view, const StoreRegistry& registry, const Pools& pools,
                        StoragePolicy policy);

}  // namespace dfs
