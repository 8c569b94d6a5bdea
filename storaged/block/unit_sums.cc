#include "storaged/block/unit_sums.h"

#include "common/base/checksum.h"

namespace dfs::block {

Group UnitSums::group(BlockId block, uint32_t number) const {
  // By lookups: a cursor would step over every block that was erased since the last checkpoint.
  auto found = kv_.get(kSumTable, bytesOf(sumKey(block, number)));
  KJ_IF_MAYBE(bytes, found) return decodeGroup(*bytes);
  return Group{};
}

std::vector<uint64_t> UnitSums::get(BlockId block, const UnitSet& units) const {
  std::vector<uint64_t> all;
  Group sums{};
  uint32_t loaded = UINT32_MAX;
  for (auto unit : unitsIn(units)) {
    if (loaded != unit / kUnitsPerGroup) {
      loaded = unit / kUnitsPerGroup;
      sums = group(block, loaded);
    }
    all.push_back(sums[unit % kUnitsPerGroup]);
  }
  return all;
}

UnitSet UnitSums::where(BlockId block, const UnitSet& units, bool (*matches)(uint64_t)) const {
  UnitSet found;
  auto sums = get(block, units);
  auto sum = sums.begin();
  for (auto unit : unitsIn(units)) found[unit] = matches(*sum++);
  return found;
}

uint64_t UnitSums::digest(BlockId block, const UnitSet& units, uint64_t seed) const {
  auto sums = get(block, units);
  auto sum = sums.begin();
  for (auto unit : unitsIn(units)) {
    const uint64_t pair[2] = {unit, *sum++};
    if (holdsData(pair[1])) seed = checksum(kj::arrayPtr(pair, 2).asBytes(), seed);
  }
  return seed;
}

void UnitSums::change(BlockId block, const UnitSet& cleared, const UnitSet& changed,
                      const std::vector<uint64_t>& sums) {
  auto units = unitsIn(cleared | changed);
  auto sum = sums.begin();
  for (auto unit = units.begin(); unit != units.end();) {
    auto number = *unit / kUnitsPerGroup;
    auto now = group(block, number);
    for (; unit != units.end() && *unit / kUnitsPerGroup == number; ++unit)
      now[*unit % kUnitsPerGroup] = changed[*unit] ? *sum++ : 0;
    if (now == Group{}) {
      kv_.erase(kSumTable, bytesOf(sumKey(block, number)));
    } else {
      kv_.put(kSumTable, bytesOf(sumKey(block, number)), bytesOf(encode(now)));
    }
  }
}

}  // namespace dfs::block
