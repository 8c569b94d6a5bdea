#pragma once
// The part of the index that says which blocks use a slot, and how many refer to each of its units
// (B7). It covers only blocks that have ever shared a unit, and follows from their layouts, so it
// is not logged.
//
// Thread: the loop's. Owner: BlockIndex.

#include "storaged/block/format.h"

namespace dfs::block {

class SharedSlots {
 public:
  explicit SharedSlots(Kv& kv) : kv_(kv) {}
  KJ_DISALLOW_COPY(SharedSlots);

  UnitSet referenced(uint64_t slot, uint32_t byAtLeast = 1) const;
  std::vector<BlockId> users(uint64_t slot, size_t max = SIZE_MAX) const;  // ascending
  int64_t change(BlockId block, const Layout& before, const Layout& after);
  // Returns by how much the number of referenced units has grown.

 private:
  UnitCounts counts(uint64_t slot) const;
  int64_t recount(uint64_t slot, const UnitSet& before, const UnitSet& after);

  Kv& kv_;
};

}  // namespace dfs::block
