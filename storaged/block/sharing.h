#pragma once
// Describes which units a block shares, in terms that another store can follow (B7).
//
// Thread: the loop's.

#include "storaged/block/block_index.h"

namespace dfs::block {

Layout sharedPart(BlockIndex& index, const BlockRecord& record);
// Returns the places of the block that other blocks refer to as well.
Task<std::vector<SharedUnits>> describeSharing(BlockIndex& index, BlockId block);
// Implements BlockStore::sharing().
Task<std::vector<SharedUnits>> findSharers(BlockIndex& index, BlockId block);
// Implements BlockStore::sharers().

}  // namespace dfs::block
