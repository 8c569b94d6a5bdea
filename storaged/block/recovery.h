#pragma once
// Opening a store: the intents that the index does not hold yet are replayed into it (B4), and a checkpoint follows.
// Nothing on the disk is changed before all has been read and found trustworthy.
//
// Thread: the loop's.

#include "storaged/block/block_reader.h"

namespace dfs::block {

Task<uint64_t> recover(StoreParts& parts, BlockReader& reader);
// Returns the sequence of the last intent. Throws with a sentence if the store cannot be used. Both arguments outlive the call.

}  // namespace dfs::block
