#pragma once
// Keeps a store's disk in order in the background: frees space that a crash has left without a
// reference (R8), rewrites scattered blocks (B13), and has the index verified.
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "storaged/block/block_locks.h"
#include "storaged/block/block_reader.h"
#include "storaged/block/journal.h"

namespace dfs::block {

class Tidier {
 public:
  Tidier(StoreParts& parts, Journal& journal, BlockReader& reader, BlockLocks& locks)
      : parts_(parts), journal_(journal), reader_(reader), locks_(locks) {}
  KJ_DISALLOW_COPY(Tidier);

  Task<void> sweepAll();
  // Punches all unused space. Runs after each start in format 4, which does not record whether the
  // store has crashed.
  Task<void> sweepAfterCrash(std::set<BlockId> lastWritten);
  // Punches unused space where a crash is likeliest to have left data. Scrubs do the rest.

  // As in BlockStore.
  Task<void> tidy(BlockId block);
  Task<bool> scrubIndex(bool fromStart);
  void endScrub();

 private:
  Task<bool> punchNextFree(uint64_t& from, size_t kindsEnd);
  // Punches the next run of free slots, and returns false if there is none. `from` outlives the
  // call.
  bool isSweepDue() const { return parts_.index.space.sweepsDue > 0 && parts_.index.hasTree(); }
  Task<void> sweep(BlockId block);
  bool isWorthRewriting(const BlockRecord& record);
  Task<Errno> rewrite(BlockId block);

  StoreParts& parts_;
  Journal& journal_;
  BlockReader& reader_;
  BlockLocks& locks_;
  std::optional<uint64_t> scrubbedFreeTo_;  // Set once the index has been verified.
};

}  // namespace dfs::block
