#pragma once
// Forecasts a drain: whether it fits, where the data goes, and what it costs (H3, H14). Pure.

#include "nameserver/cluster/healing.h"

namespace dfs {

struct DrainForecast {
  uint64_t bytes = 0;  // that move
  std::string text;
};

DrainForecast forecastDrain(const View& view, const StoreSummaries& stores, const Pools& pools,
                            const NodeInfo& drained);  // with the role that the command gives it

std::string toleranceLostWithout(const View& view, const Pools& pools, NodeId store);
// Empty, or a sentence to append: the replicas or a code in use would survive fewer failures.

}  // namespace dfs
