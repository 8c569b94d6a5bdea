#pragma once
// The set of free slots, as a table of the index. There is one bitmap for each group of
// kUnitsPerBlock slots that has a free one.
//
// Thread: the loop's. Owner: SlotPool.

#include "storaged/block/index_kv.h"

namespace dfs::block {

class FreeSlots {
 public:
  explicit FreeSlots(IndexKv& kv) : kv_(kv) {}
  KJ_DISALLOW_COPY(FreeSlots);

  kj::Promise<void> prefetch(uint64_t slot);
  void add(uint64_t first, uint64_t end);
  bool remove(uint64_t slot);  // Returns false if the slot was not free.
  std::optional<uint64_t> lowest(uint64_t from);
  // Returns the lowest free slot of the same kind, at or after `from`.
  uint64_t runEnd(uint64_t first, uint64_t limit);
  // Returns the first slot at or after `first` that is not free, or else `limit`.
  uint64_t count(uint64_t first, uint64_t end);

 private:
  UnitSet bitmap(uint64_t slot);  // Returns the bitmap that contains the slot.
  void store(uint64_t slot, const UnitSet& bits);

  IndexKv& kv_;
  std::array<uint64_t, kSlotBytes.size()> noneBelow_{};  // by kind
};

}  // namespace dfs::block
