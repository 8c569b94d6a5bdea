#pragma once
// Leaves a store that is not finalized in format 3, so that an older release can open it (B9).
//
// Thread: the loop's.

#include "storaged/block/store_parts.h"

namespace dfs::block {

Task<Errno> downgradeUnlessFinalized(StoreParts& parts, uint64_t lastSequence);
// REQUIRES: the last checkpoint has ended, and the index is in LMDB. The parts outlive the call.

}  // namespace dfs::block
