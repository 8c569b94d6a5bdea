#pragma once
// Replaces a block on this store by one that is in memory.
//
// Thread: the loop's.

#include "common/async/task.h"
#include "storaged/replica/block_layout.h"

namespace dfs {

Task<Errno> installWhole(BlockStore& store, BlockId block, StoredBlock state, Bytes data,
                         UnitSet lost, BlockLayout layout);
// For a cold block only `state` is used. The result is not synced.
// Errors: NO_SPACE.
// REQUIRES: the caller has the block's exclusive lock; store and data outlive the call.

}  // namespace dfs
