#pragma once
// Forecasts the drain of a store: whether its data fits elsewhere, where the data goes, and how
// much history that costs (H3, H14). These are pure functions.

#include "nameserver/cluster/healing.h"

namespace dfs {

struct DrainForecast {
  uint64_t bytes = 0;  // The amount of data that moves.
  std::string text;
};

DrainForecast forecastDrain(const View& view, const StoreSummaries& stores, const Pools& pools,
                            const NodeInfo& drained);
// `drained` has the role that the command would give the store.

std::string toleranceLostWithout(const View& view, const Pools& pools, NodeId store);
// Returns a sentence to append to a reply if, without `store`, the replicas or a code in use would
// survive fewer zone failures. Otherwise returns an empty string.

}  // namespace dfs
