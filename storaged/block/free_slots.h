#pragma once
// The set of free slots, as a table of the index: a bitmap for each kUnitsPerBlock of them that has any.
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
  bool remove(uint64_t slot);                     // false: it was not free
  std::optional<uint64_t> lowest(uint64_t from);  // of the same kind
  uint64_t runEnd(uint64_t first,
                  uint64_t limit);  // the first slot from there that is not free, or the limit
  uint64_t count(uint64_t first, uint64_t end);

 private:
  UnitSet bitmap(uint64_t slot);  // the one that has it
  void store(uint64_t slot, const UnitSet& bits);

  IndexKv& kv_;
  std::array<uint64_t, kSlotBytes.size()> noneBelow_{};  // by kind
};

}  // namespace dfs::block
