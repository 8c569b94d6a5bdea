#pragma once
// Parts of a block: ranges of its bytes, and sets of its 4 KiB units.
//
// Thread: any; pure.

#include "common/base/limits.h"

#include <kj/array.h>

#include <bitset>
#include <vector>

namespace dfs {

using UnitSet = std::bitset<kUnitsPerBlock>;

struct BlockSpan {
  uint32_t offset = 0;
  uint32_t bytes = 0;
  uint32_t end() const { return offset + bytes; }
  bool operator==(const BlockSpan&) const = default;
};

struct UnitRun {
  uint32_t first, end;
  BlockSpan span() const { return {first * kUnitBytes, (end - first) * kUnitBytes}; }
};

inline constexpr uint32_t kUnitsPerWriteMax = kWriteBytesMax / kUnitBytes + 1;

constexpr uint32_t unitsUpTo(uint32_t bytes) {
  return (bytes + kUnitBytes - 1) / kUnitBytes;
}

UnitSet unitRange(uint32_t first, uint32_t end);  // Excludes `end`. Empty unless first < end.
UnitSet unitsTouchedBy(BlockSpan span);           // Includes units that are partly in the span.
UnitSet unitsCoveredBy(BlockSpan span);           // Only units that are wholly in the span.

std::vector<UnitRun> runsOf(const UnitSet& units);  // In ascending order.
std::vector<uint32_t> unitsIn(const UnitSet& units);

kj::Array<kj::byte> toBitmap(const UnitSet& units);
// Returns kUnitsPerBlock bits, the lowest first.

UnitSet fromBitmap(kj::ArrayPtr<const kj::byte> bitmap);
// Accepts a bitmap of any length. Missing bits count as zero, and excess bits are ignored.

}  // namespace dfs
