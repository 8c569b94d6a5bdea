#pragma once
// Accepts a doubtful block, whose units a crash under formats 1 to 3 has torn (B4).
//
// Thread: the loop's.

#include "storaged/block/block_locks.h"
#include "storaged/block/journal.h"

namespace dfs::block {

Task<void> acceptTornUnits(StoreParts& parts, Journal& journal, BlockLocks& locks, BlockId block);
// As BlockStore::accept(). The arguments outlive the call.

}  // namespace dfs::block
