#pragma once
// Which chains new blocks go to (N5, J3).
//
// Thread: the loop's. Pure but for the random numbers that are handed in.

#include "common/cluster/space_rule.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/store_registry.h"

namespace dfs {

struct BlocksWanted {
  StoragePolicy policy;
  FileSize size;
  uint32_t blocks;
};

Outcome<Places> placeBlocks(const View& view, const StoreRegistry& registry, const Pools& pools,
                            BlocksWanted wanted, Random& random);
// Among the chains that the policy accepts: those with all their replicas before those that lack
// some, then those of the class for that size (J3). By weighted choice so that their stores fill
// up together, as far as they can (capacity.h). At most kRowsPerAnswerMax chains.
// Stores that are short of space are avoided where another class would do, and the last room of SSDs
// is left to the policies that name them (H14).
// NO_SPACE: those that serve are full. AGAIN: none serves.

bool blocksWrites(const View& view, const StoreRegistry& registry, const Pools& pools,
                  StorageClass storageClass);
// A pool in use takes no new block, and a full store of that class is among the causes.

}  // namespace dfs
