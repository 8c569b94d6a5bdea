#pragma once
// How much user data fits into the cluster: what `df` and the status report.
//
// Every replica of a block needs a store of its own, and a host and a zone of its own as far as the chains keep them apart. Space that
// finds no partner for the other replicas does not count: disks of 1, 1 and 5 TB hold 2 TB with two replicas.
//
// Thread: the loop's; pure.

#include "nameserver/cluster/chain_maker.h"
#include "nameserver/cluster/store_registry.h"

namespace dfs {

Space usableSpace(const View& view, const std::map<NodeId, StoreSpace>& stores, size_t replicas);
// Of these stores of the view. Those on one disk share it equally.

Space totalSpace(const View& view, const NodeBook& book, const ChainPlan& plan);
// Of the stores that are in a chain and have reported. An unreachable one counts until it is replaced.

}  // namespace dfs
