#pragma once
// How much user data fits into a pool: what `df` and the status report.
//
// Every replica of a block needs a store of its own, and a host and a zone of its own as far as the chains keep them apart. Space that
// finds no partner for the other replicas does not count: disks of 1, 1 and 5 TB hold 2 TB with two replicas.
//
// Thread: the loop's; pure.

#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/store_registry.h"

namespace dfs {

Space usableSpace(const View& view, const Pool& pool, const std::map<NodeId, StoreSpace>& stores,
                  size_t replicas);
// Of these stores of the view. Those on one disk share it equally.

Space totalSpace(const View& view, const StoreRegistry& registry, const Pool& pool);
// Of the stores that are in one of its chains and have reported. An unreachable one counts until it is replaced.
// Pools on the same stores each count all of their free space.

}  // namespace dfs
