#pragma once
// Writes and erases blocks. A write never touches a place that a crash could bring back (B2):
//
//   - Data for a hole, a shared unit or a long run of overwritten units goes to a free place,
//     before its intent is logged.
//   - Data for a preallocated unit goes to that unit's place, before its intent is logged.
//   - Any other overwritten unit goes into its intent, and to its place at the next checkpoint.
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "storaged/block/block_edit.h"
#include "storaged/block/block_locks.h"
#include "storaged/block/block_reader.h"
#include "storaged/block/journal.h"

namespace dfs::block {

class BlockUpdater {
 public:
  BlockUpdater(StoreParts& parts, Journal& journal, BlockReader& reader, BlockLocks& locks)
      : parts_(parts), journal_(journal), reader_(reader), locks_(locks) {}
  KJ_DISALLOW_COPY(BlockUpdater);

  // As in BlockStore.
  Task<Errno> reserve(BlockWrite write);
  Task<Errno> apply(BlockWrite write);
  Task<Errno> erase(BlockId block);

 private:
  struct Update;  // Lives in the coroutine frame of apply().
  uint64_t bytesWanted(const Update& update);
  Task<Errno> buildUnits(Update& update);
  Task<Errno> carryOver(Update& update);
  Task<Errno> store(Update& update, bool mayRelocate);
  Task<Errno> placeAndWrite(Update& update, bool mayRelocate);
  // Fails with CORRUPT if a segment file is unusable.
  UnitSet worthRelocating(const UnitSet& overwritten);
  Intent intentOf(Update& update);

  StoreParts& parts_;
  Journal& journal_;
  BlockReader& reader_;
  BlockLocks& locks_;
};

}  // namespace dfs::block
