#pragma once
// How much user data fits into a pool: what `df` and the status report.
//
// Every replica of a block needs a store of its own, and a host and a zone of its own as far as the
// chains keep them apart. Space that finds no partner for the other replicas does not count: disks
// of 1, 1 and 5 TB hold 2 TB with two replicas.
//
// Thread: the loop's; pure.

#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/store_registry.h"

namespace dfs {

Space usableSpace(const View& view, const Pool& pool, const std::map<NodeId, StoreSpace>& stores,
                  size_t replicas);
// Counts only those of `stores` that have the pool's class. Stores on one disk share it equally.

// These two count the stores that are in a chain and have reported. An unreachable store counts
// until it is replaced.
Space policySpace(const View& view, const StoreRegistry& registry, const Pools& pools,
                  StoragePolicy policy);
// Returns the sum over the policy's pools. Pools on the same stores each count all of these stores'
// free space.
Space classSpace(const View& view, const StoreRegistry& registry, const Pools& pools,
                 StorageClass storageClass);
// Assumes the cluster's replica count.

std::vector<StorageClass> separateClasses(const View& view);
// Implements Placement::separateClasses().

}  // namespace dfs
