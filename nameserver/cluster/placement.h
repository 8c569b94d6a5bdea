#pragma once
// Which chains of a pool new blocks go to (N5).
//
// Thread: the loop's. Pure but for the random numbers that are handed in.

#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/store_registry.h"

namespace dfs {

using Places = std::vector<std::pair<ChainId, uint32_t>>;

Outcome<Places> placeBlocks(const View& view, const StoreRegistry& registry, const Pool& pool,
                            Random& random, uint32_t blocks);
// By weighted choice so that all stores fill up together, as far as they can (capacity.h);
// chains with all their copies
// before those that lack some. At most kRowsPerAnswerMax chains. NO_SPACE: those that serve are
// full. AGAIN: none serves.

}  // namespace dfs
