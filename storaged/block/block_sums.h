#pragma once
// The checksums of one block's units, in memory (B1). A checksum of 0 means that the unit reads as
// zeros.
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
  // The units outside `only` get 0.

  std::vector<uint64_t> get(const UnitSet& units) const;  // In ascending order of units.
  UnitSet where(bool (*matches)(uint64_t sum)) const;     // REQUIRES: `matches(0)` is false.
  uint64_t digest(const UnitSet& units, uint64_t seed = 0) const;
  // The digest is equal for equal bytes, also across releases.
  uint64_t digestOfBlock(uint32_t length) const {
    return digest(unitsTouchedBy({0, length}), length);
  }
  SumsEntry entry(uint32_t length) const;  // The returned entry names no slot.

  void set(const UnitSet& units, const std::vector<uint64_t>& sums);
  void fill(const UnitSet& units, uint64_t sum);

 private:
  std::vector<uint64_t> byUnit_;  // The units past its end have 0.
};

}  // namespace dfs::block
