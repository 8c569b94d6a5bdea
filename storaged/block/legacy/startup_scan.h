#pragma once
// What a store of format 4 or older has to find out after each start, while it serves: both read the whole index.
//
// Thread: the loop's. The parts outlive the calls.

#include "storaged/block/store_parts.h"

namespace dfs::block {

Task<void> findFreeSlots(StoreParts& parts);
Task<void> countUsage(StoreParts& parts);  // if an older release has run

}  // namespace dfs::block
