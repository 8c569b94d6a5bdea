#pragma once
// Tracks the free space of a store, and how much of it is reserved for updates (C8).
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "storaged/block/checkpoint_trigger.h"
#include "storaged/block/unit_allocator.h"

namespace dfs::block {

class Room {
 public:
  Room(Env& env, SlotPool& pool, UnitAllocator& allocator, CheckpointTrigger& checkpoint);
  KJ_DISALLOW_COPY(Room);

  SpaceInfo space();  // Reports no free space while isIndexDiskFull().
  bool isIndexDiskFull();
  // Can be true only if the index is on another file system. The answer may be a second old.
  uint64_t floorBytes() const { return floorBytes_; }
  // The space that is reserved for erasing and for the index (R5).
  bool fits(uint64_t bytes, uint64_t loanBytes = 0);
  // Up to `loanBytes` may be borrowed from the floor, but at most half of the floor.
  bool isShort() { return space().freeBytes < 2 * floorBytes_; }
  bool canSpare(uint64_t bytes);
  // Returns whether space is so plentiful that these bytes can be tied up until the next
  // checkpoint.

  bool reserve(BlockId block, uint64_t bytes);
  bool unreserve(BlockId block);  // Returns false if there was no reservation.
  void noteRefusal();
  // Notes that the disk has refused a write. The store then counts as full for a second, because a
  // file system quota shows only when writing.

 private:
  Env& env_;
  SlotPool& pool_;
  UnitAllocator& allocator_;
  CheckpointTrigger& checkpoint_;
  uint64_t refusedUntilMs_ = 0;
  uint64_t indexDiskKnownUntilMs_ = 0;
  bool isIndexDiskFull_ = false;
  uint64_t floorBytes_;
  std::map<BlockId, uint64_t> reserved_;
  uint64_t reservedBytes_ = 0;
};

}  // namespace dfs::block
