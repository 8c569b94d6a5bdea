#pragma once
// The scans that a store of format 4 or older runs after each start, while it serves. Both read the
// whole index.
//
// Thread: the loop's. The parts outlive the calls.

#include "storaged/block/store_parts.h"

namespace dfs::block {

Task<void> findFreeSlots(StoreParts& parts);
Task<void> countUsage(StoreParts& parts);
// Has work only if an older release has run on this store.

}  // namespace dfs::block
