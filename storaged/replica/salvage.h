#pragma once
// Reads pieces of a damaged block. In these pieces, unreadable units are zeros with kLostSum (B5).
//
// Thread: the loop's.

#include "common/async/task.h"
#include "storaged/block/block_store.h"

namespace dfs {

Task<Outcome<BlockPiece>> salvage(BlockStore& store, BlockId block, uint32_t offset,
                                  uint32_t bytes);
// Like BlockStore::read(), but never returns CORRUPT. Fails with INVAL if `offset` is not at the
// start of a unit, and with AGAIN if the block was updated meanwhile.
// REQUIRES: the store outlives the call.

UnitSet lostIn(uint32_t offset, kj::ArrayPtr<const uint64_t> sums);
bool sumsMatchOrLost(uint32_t offset, Bytes data, kj::ArrayPtr<const uint64_t> sums);

}  // namespace dfs
