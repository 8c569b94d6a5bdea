#pragma once
// The digests of the smallest ranges of ids (C15), by which a pass over a stripe skips what has not changed (Z7).
//
// Thread: the loop's. The store outlives each call.

#include "storaged/chain/block_page.h"

namespace dfs {

inline constexpr uint64_t kUnsureDigest = 1;  // an update is under way; it proves nothing

BlockId leafOf(BlockId block);  // the first id of its range
IdRange idsOfLeaf(BlockId first);

struct LeafDigests {
  RangeDigests ranges;  // that have blocks
  BlockId upTo;         // how far they reach: the end of a range
};

Task<std::optional<LeafDigests>> readLeafDigests(BlockStore& store, IdRange ids);
// Of the first few thousand. None: the store has no digests. REQUIRES: whole ranges of one chain.

}  // namespace dfs
