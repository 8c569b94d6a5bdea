#pragma once
// What a store does in the background after each start, piece by piece.
//
// Thread: the loop's. The parts outlive these tasks.

#include "storaged/block/store_parts.h"

namespace dfs::block {

Task<void> countUsage(StoreParts& parts);  // if an older release has written the index
Task<void> findFreeSpace(StoreParts& parts);
// Finds the free slots. Then it punches what a crash or an older release has left in them and between the units of blocks (R8).

}  // namespace dfs::block
