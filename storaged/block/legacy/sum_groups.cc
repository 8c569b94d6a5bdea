#include "storaged/block/legacy/sum_groups.h"

namespace dfs::block {

Group SumGroups::group(BlockId block, uint32_t number) const {
  // By lookups: a cursor would step over every block that was erased since the last checkpoint.
  Group sums{};
  auto damage = kj::runCatchingExceptions([&]() {
    auto found = kv_.get(kSumTable, bytesOf(sumKey(block, number)));
    KJ_IF_MAYBE(bytes, found) sums = decodeGroup(*bytes);
  });
  if (damage != nullptr) sums.fill(kUnknownSum);
  return sums;
}

std::vector<uint64_t> SumGroups::get(BlockId block, const UnitSet& units) const {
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

BlockSums SumGroups::load(BlockId block, const BlockRecord& record, UnitSet units) const {
  units &= unitsTouchedBy({0, record.length});
  BlockSums sums;
  sums.set(units, get(block, units));
  if (record.exact && !record.preallocated)
    sums.fill(units & record.layout.units() & ~sums.where(occupiesDisk) & ~sums.where(isLost),
              kUnknownSum);
  return sums;
}

void SumGroups::change(BlockId block, const UnitSet& cleared, const UnitSet& changed,
                       const std::vector<uint64_t>& sums) {
  auto units = unitsIn(cleared | changed);
  auto sum = sums.begin();
  for (auto unit = units.begin(); unit != units.end();) {
    auto number = *unit / kUnitsPerGroup;
    auto now = group(block, number);
    bool wasDamaged = isUnknown(now[0]);
    for (; unit != units.end() && *unit / kUnitsPerGroup == number; ++unit)
      now[*unit % kUnitsPerGroup] = changed[*unit] ? *sum++ : 0;
    // A damaged value can be replaced, but not erased.
    auto key = sumKey(block, number);
    if (now != Group{} || wasDamaged) kv_.put(kSumTable, bytesOf(key), bytesOf(encode(now)));
    if (now == Group{}) kv_.erase(kSumTable, bytesOf(key));
  }
}

}  // namespace dfs::block
