#pragma once
// Finds where two members' blocks of a chain may differ, by the digests of ever smaller ranges of
// ids (C15). The work is in proportion to the differences.
//
// Thread: the loop's. The store outlives the call.

#include "storaged/chain/block_page.h"

#include <kj/function.h>

namespace dfs {

using AskRangeDigests =
    kj::Function<kj::Promise<Outcome<KnownDigests>>(BlockId first, uint8_t bits)>;

Task<Outcome<std::vector<IdRange>>> differingRanges(BlockStore& store, ChainId chain,
                                                    AskRangeDigests askOther);
// Returns the ranges in ascending order, or the whole chain if either member has no digests. The
// errors of either member are passed on.

}  // namespace dfs
