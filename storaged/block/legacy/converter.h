#pragma once
// Converts a store to format 5 while it serves, one record after the other, in at most half of the
// time (B11). After a restart it continues from the last checkpoint.
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "storaged/block/block_locks.h"
#include "storaged/block/checkpointer.h"

namespace dfs::block {

class Converter {
 public:
  Converter(StoreParts& parts, Checkpointer& checkpointer, BlockLocks& locks)
      : parts_(parts), checkpointer_(checkpointer), locks_(locks) {}
  KJ_DISALLOW_COPY(Converter);

  Task<void> run();  // REQUIRES: the free slots and the totals are known

 private:
  bool goesOn() const { return !checkpointer_.isClosing() && !parts_.health.failed(); }
  Task<void> awaitRoom();
  Task<void> begin();
  Task<bool> convertNext();  // Returns false if nothing is left to convert.

  StoreParts& parts_;
  Checkpointer& checkpointer_;
  BlockLocks& locks_;
};

}  // namespace dfs::block
