#pragma once
// Recovers a store when it is opened. The intents that the index does not hold yet are replayed
// into it (B4), and a checkpoint follows. Nothing on the disk is changed before everything has been
// read and found trustworthy.
//
// Thread: the loop's.

#include "storaged/block/block_reader.h"

namespace dfs::block {

struct Recovered {
  uint64_t sequence = 0;   // The number of the last intent.
  bool wasClosed = false;  // The store was closed cleanly. Only format 5 records that.
  std::set<BlockId> lastWritten;
  // The blocks near which a crash is likeliest to have left data without an intent.
};

Task<Recovered> recover(StoreParts& parts, BlockReader& reader);
// Throws with a message for the administrator if the store cannot be used. Both arguments outlive
// the call.

}  // namespace dfs::block
