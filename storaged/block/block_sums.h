#pragma once
// The checksums of one block's units, in memory (B1). 0: the unit reads as zeros.
//
// Thread: any; a value.

#include "storaged/block/format.h"

namespace dfs::block {

inline bool isLost(uint64_t sum) {
  return sum == kLostSum;
}
inline bool isUnknown(uint64_t sum) {
  return sum == kUnknownSum;
}

class BlockSums {
 public:
  BlockSums() = default;
  BlockSums(const SumsEntry& entry, const std::vector<uint64_t>& ofData);
  BlockSums(const SumsEntry& entry, const std::vector<uint64_t>& ofData, const UnitSet& only);
  // The other units get 0.

  std::vector<uint64_t> get(const UnitSet& units) const;  // ascending
  UnitSet where(bool (*matches)(uint64_t sum)) const;     // which must not match 0
  uint64_t digest(const UnitSet& units, uint64_t seed = 0) const;
  // Equal for equal bytes, also across releases.
  uint64_t digestOfBlock(uint32_t length) const {
    return digest(unitsTouchedBy({0, length}), length);
  }
  SumsEntry entry(uint32_t length) const;  // without a slot

  void set(const UnitSet& units, const std::vector<uint64_t>& sums);
  void fill(const UnitSet& units, uint64_t sum);

 private:
  std::vector<uint64_t> byUnit_;  // the rest is 0
};

}  // namespace dfs::block
