#pragma once
// The part of the index that has the checksum of each unit (B1). 0: the unit reads as zeros.
//
// Thread: the loop's. Owner: BlockIndex.

#include "storaged/block/format.h"

namespace dfs::block {

class UnitSums {
 public:
  explicit UnitSums(Kv& kv) : kv_(kv) {}
  KJ_DISALLOW_COPY(UnitSums);

  std::vector<uint64_t> get(BlockId block, const UnitSet& units) const;  // ascending
  UnitSet where(BlockId block, const UnitSet& units, bool (*matches)(uint64_t sum)) const;
  uint64_t digest(BlockId block, const UnitSet& units, uint64_t seed = 0) const;
  // Equal for equal bytes, also across releases.
  void change(BlockId block, const UnitSet& cleared, const UnitSet& changed,
              const std::vector<uint64_t>& sums);  // as in Intent

 private:
  Group group(BlockId block, uint32_t number) const;

  Kv& kv_;
};

inline bool holdsData(uint64_t sum) {
  return sum != 0 && sum != zeroUnitSum();
}

}  // namespace dfs::block
