#pragma once
// The stores in the leader's status.
//
// Thread: the loop's.

#include "common/status/cluster.h"
#include "nameserver/cluster/cluster_roles.h"

namespace dfs {

std::vector<status::Store> describeStores(StoreAccess& cluster);

}  // namespace dfs
