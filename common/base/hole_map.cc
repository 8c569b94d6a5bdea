#include "common/base/hole_map.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kHoleRunBytes = 4;

UnitSet decodeHoles(kj::ArrayPtr<const kj::byte> bytes) {
  if (bytes.size() >= HoleMap::kBytesMax) return fromBitmap(bytes);
  UnitSet units;
  for (size_t at = 0; at + kHoleRunBytes <= bytes.size(); at += kHoleRunBytes)
    units |= unitRange(bytes[at] | bytes[at + 1] << 8, bytes[at + 2] | bytes[at + 3] << 8);
  return units;
}

}  // namespace

HoleMap::HoleMap(const UnitSet& units) {
  auto runs = runsOf(units);
  if (runs.size() * kHoleRunBytes >= kBytesMax) {
    auto bitmap = toBitmap(units);
    encoded_.assign(bitmap.begin(), bitmap.end());
    return;
  }
  for (auto run : runs) {
    for (auto byte : {run.first, run.first >> 8, run.end, run.end >> 8})
      encoded_.push_back(static_cast<char>(byte));
  }
}

HoleMap HoleMap::decode(kj::ArrayPtr<const kj::byte> bytes) {
  return bytes.size() == 0 ? HoleMap() : HoleMap(decodeHoles(bytes));
}

UnitSet HoleMap::units() const {
  return decodeHoles(bytes());
}

HoleMap HoleMap::below(uint32_t end) const {
  return empty() ? HoleMap() : HoleMap(units() & unitRange(0, unitsUpTo(end)));
}

uint32_t HoleMap::allocated(uint32_t end) const {
  if (empty() || end <= kUnitBytes || end > kBlockBytes) return end;
  auto holes = units();
  auto whole = end / kUnitBytes, rest = end % kUnitBytes;
  auto bytes = end - static_cast<uint32_t>((holes & unitRange(0, whole)).count()) * kUnitBytes;
  if (rest != 0 && holes[whole]) bytes -= rest;
  return std::max(bytes, kUnitBytes);
}

}  // namespace dfs
