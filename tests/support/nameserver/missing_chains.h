#pragma once
// Returns all chains that a ChainMaker makes.

#include "nameserver/cluster/chain_maker.h"

namespace dfs {

inline std::vector<ChainInfo> missingChains(const View& view, const std::vector<NodeId>& usable,
                                            const Pool& pool, uint64_t seed) {
  ChainMaker maker(view, usable, pool, seed);
  std::vector<ChainInfo> chains;
  while (auto chain = maker.next()) chains.push_back(kj::mv(*chain));
  return chains;
}

}  // namespace dfs
