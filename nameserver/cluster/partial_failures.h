#pragma once
// Which live stores cannot work together, and which of them is to blame (H4). Pure.
//
// Invariant: slowness counts only if it is confined to one host whose link carries little.
// Where everything is slow, or a link is merely full, taking stores out would not help.

#include "nameserver/cluster/store_registry.h"

namespace dfs {

struct PartialFailure {
  std::map<NodeId, uint64_t> apart;  // from these stores, since then (bootMs)
  Suspicion suspicion;
};
using PartialFailures = std::map<NodeId, PartialFailure>;

PartialFailures partialFailures(const View& view, const StoreRegistry& registry);
bool isToBlame(const PartialFailures& all, NodeId node);  // more than all that it is apart from
std::map<NodeId, std::string> symptoms(const View& view, const StoreRegistry& registry);
// As each store and the others report them, for people; empty if nothing is reported.

}  // namespace dfs
