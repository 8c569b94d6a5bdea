#pragma once
// The free space of a store, and what of it is promised to updates (C8).
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "storaged/block/checkpoint_trigger.h"
#include "storaged/block/unit_allocator.h"

namespace dfs::block {

class Room {
 public:
  Room(Env& env, SlotPool& pool, UnitAllocator& allocator, CheckpointTrigger& checkpoint);
  KJ_DISALLOW_COPY(Room);

  SpaceInfo space();       // nothing is free while isIndexDiskFull()
  bool isIndexDiskFull();  // only if the index is on another file system; up to a second ago
  uint64_t floorBytes() const { return floorBytes_; }  // kept for erasing and the index (R5)
  bool fits(uint64_t bytes, uint64_t loanBytes = 0);   // at most half the floor is lent
  bool isShort() { return space().freeBytes < 2 * floorBytes_; }
  bool canSpare(uint64_t bytes);  // until the next checkpoint, and nobody will miss them

  bool reserve(BlockId block, uint64_t bytes);
  bool unreserve(BlockId block);  // false: there was no reservation
  void noteRefusal();             // by the disk: a quota shows only to who writes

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
