#pragma once
// Opening a store: the intents that the index does not hold yet are replayed into it (B4), and a checkpoint follows.
// Nothing on the disk is changed before all has been read and found trustworthy.
//
// Thread: the loop's.

#include "storaged/block/block_reader.h"

namespace dfs::block {

struct Recovered {
  uint64_t sequence = 0;          // of the last intent
  bool wasClosed = false;         // in format 5
  std::set<BlockId> lastWritten;  // where a crash is likeliest to have left data without an intent
};

Task<Recovered> recover(StoreParts& parts, BlockReader& reader);
// Throws with a sentence if the store cannot be used. Both arguments outlive the call.

}  // namespace dfs::block
