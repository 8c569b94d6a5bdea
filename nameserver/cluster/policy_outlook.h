#pragma once
// What the stores offer to a policy: its space, the failures that it survives, or why it cannot be met.
//
// Thread: the loop's; pure.

#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/store_registry.h"

namespace dfs {

PolicyOutlook outlookOf(const View& view, const StoreRegistry& registry, const Pools& pools,
                        StoragePolicy policy);

}  // namespace dfs
