#pragma once
// Reads the digests of the smallest ranges of ids (C15), by which a pass over a stripe skips what
// has not changed (Z7).
//
// Thread: the loop's. The store outlives each call.

#include "storaged/chain/block_page.h"

namespace dfs {

inline constexpr uint64_t kUnsureDigest = 1;
// Stands for a range in which an update is under way. It proves nothing.

BlockId leafOf(BlockId block);  // Returns the first id of the block's range.
IdRange idsOfLeaf(BlockId first);

struct LeafDigests {
  RangeDigests ranges;  // Only the ranges that have blocks.
  BlockId upTo;         // How far the digests reach. This is the end of a range.
};

Task<std::optional<LeafDigests>> readLeafDigests(BlockStore& store, IdRange ids);
// Returns the digests of the first few thousand ranges, or nothing if the store has no digests.
// REQUIRES: `ids` consists of whole ranges of one chain.

}  // namespace dfs
