#pragma once
// Determines which live stores cannot work together, and which of them is to blame (H4). These are
// pure functions.
//
// Invariant: slowness counts only if it is confined to one host whose link carries little.
// Where everything is slow, or a link is merely full, taking stores out would not help.

#include "nameserver/cluster/store_registry.h"

namespace dfs {

struct PartialFailure {
  std::map<NodeId, uint64_t> apart;
  // The stores that this store cannot work with, each with the time when that began (bootMs).

  Suspicion suspicion;
};
using PartialFailures = std::map<NodeId, PartialFailure>;

PartialFailures partialFailures(const View& view, const StoreRegistry& registry);
bool isToBlame(const PartialFailures& all, NodeId node);
// Returns whether the store is more suspect than every store that it cannot work with.

std::map<NodeId, std::string> symptoms(const View& view, const StoreRegistry& registry);
// Describes for users the faults that each store and its peers report about it. A store's text is
// empty if nothing is reported.

}  // namespace dfs
