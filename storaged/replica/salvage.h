#pragma once
// Pieces of a block in which unreadable units are zeros with kLostSum (B5).
//
// Thread: the loop's.

#include "common/async/task.h"
#include "storaged/block/block_store.h"

namespace dfs {

Task<Outcome<BlockPiece>> salvage(BlockStore& store, BlockId block, uint32_t offset,
                                  uint32_t bytes);
// As BlockStore::read, but never CORRUPT. INVAL: `offset` is inside a unit. AGAIN: the block was
// updated meanwhile. REQUIRES: the store outlives it.

UnitSet lostIn(uint32_t offset, kj::ArrayPtr<const uint64_t> sums);
bool sumsMatchOrLost(uint32_t offset, Bytes data, kj::ArrayPtr<const uint64_t> sums);

}  // namespace dfs
