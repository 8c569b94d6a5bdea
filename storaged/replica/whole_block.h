#pragma once
// Replaces a block on this store by one that is in memory.
//
// Thread: the loop's.

#include "common/async/task.h"
#include "storaged/replica/block_layout.h"

namespace dfs {

Task<Errno> installWhole(BlockStore& store, BlockId block, StoredBlock state, Bytes data,
                         UnitSet lost, BlockLayout layout);
// Of a cold block only `state` counts. It is not synced. NO_SPACE.
// REQUIRES: the caller has the block's exclusive lock; store and data outlive the call.

}  // namespace dfs
