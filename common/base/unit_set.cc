#include "common/base/unit_set.h"

#include <algorithm>

namespace dfs {

UnitSet unitRange(uint32_t first, uint32_t end) {
  end = std::min(end, kUnitsPerBlock);
  if (first >= end) return {};
  return ~UnitSet() >> (kUnitsPerBlock - (end - first)) << first;
}

UnitSet unitsTouchedBy(BlockSpan span) {
  if (span.bytes == 0) return {};
  return unitRange(span.offset / kUnitBytes, unitsUpTo(span.end()));
}

UnitSet unitsCoveredBy(BlockSpan span) {
  return unitRange(unitsUpTo(span.offset), span.end() / kUnitBytes);
}

std::vector<UnitRun> runsOf(const UnitSet& units) {
  std::vector<UnitRun> runs;
  auto others = ~units;
  for (uint32_t first = units._Find_first(); first < kUnitsPerBlock;) {
    uint32_t end = others._Find_next(first);
    runs.push_back({first, end});
    first = units._Find_next(end);
  }
  return runs;
}

std::vector<uint32_t> unitsIn(const UnitSet& units) {
  std::vector<uint32_t> members;
  for (auto unit = units._Find_first(); unit < kUnitsPerBlock; unit = units._Find_next(unit))
    members.push_back(unit);
  return members;
}

kj::Array<kj::byte> toBitmap(const UnitSet& units) {
  auto bitmap = kj::heapArray<kj::byte>(kUnitsPerBlock / 8);
  std::fill(bitmap.begin(), bitmap.end(), 0);
  for (auto unit : unitsIn(units)) bitmap[unit / 8] |= 1U << unit % 8;
  return bitmap;
}

UnitSet fromBitmap(kj::ArrayPtr<const kj::byte> bitmap) {
  UnitSet units;
  for (size_t unit = 0; unit < std::min<size_t>(kUnitsPerBlock, bitmap.size() * 8); ++unit)
    units[unit] = (bitmap[unit / 8] >> unit % 8 & 1) != 0;
  return units;
}

}  // namespace dfs
