#include "storaged/block/block_sums.h"

#include "common/base/checksum.h"

#include <algorithm>

namespace dfs::block {

BlockSums::BlockSums(const SumsEntry& entry, const std::vector<uint64_t>& ofData) {
  set(entry.data, ofData);
  if (entry.zeros.any()) fill(entry.zeros, zeroUnitSum());
  if (entry.lost.any()) fill(entry.lost, kLostSum);
}

BlockSums::BlockSums(const SumsEntry& entry, const std::vector<uint64_t>& ofData,
                     const UnitSet& only) {
  KJ_REQUIRE(ofData.size() == entry.data.count());
  for (auto run : runsOf(entry.data & only)) {
    auto before = (entry.data & unitRange(0, run.first)).count();
    byUnit_.resize(run.end);
    std::copy_n(ofData.data() + before, run.end - run.first, byUnit_.data() + run.first);
  }
  if (entry.zeros.any()) fill(entry.zeros & only, zeroUnitSum());
  if (entry.lost.any()) fill(entry.lost & only, kLostSum);
}

std::vector<uint64_t> BlockSums::get(const UnitSet& units) const {
  std::vector<uint64_t> sums;
  sums.reserve(units.count());
  for (auto run : runsOf(units)) {
    auto stored = [this](size_t unit) { return byUnit_.data() + std::min(unit, byUnit_.size()); };
    auto wanted = sums.size() + run.end - run.first;
    sums.insert(sums.end(), stored(run.first), stored(run.end));
    sums.resize(wanted);
  }
  return sums;
}

UnitSet BlockSums::where(bool (*matches)(uint64_t)) const {
  UnitSet found;
  for (size_t unit = 0; unit < byUnit_.size(); ++unit) {
    if (matches(byUnit_[unit])) found.set(unit);
  }
  return found;
}

uint64_t BlockSums::digest(const UnitSet& units, uint64_t seed) const {
  auto zeros = zeroUnitSum();
  for (auto run : runsOf(units)) {
    for (size_t unit = run.first; unit < std::min<size_t>(run.end, byUnit_.size()); ++unit) {
      const uint64_t pair[2] = {unit, byUnit_[unit]};
      if (pair[1] != 0 && pair[1] != zeros) seed = checksum(kj::arrayPtr(pair, 2).asBytes(), seed);
    }
  }
  return seed;
}

SumsEntry BlockSums::entry(uint32_t length) const {
  SumsEntry entry{digestOfBlock(length), unitRange(0, byUnit_.size()), {}, {}};
  auto zeros = zeroUnitSum();
  for (size_t unit = 0; unit < byUnit_.size(); ++unit) {
    auto sum = byUnit_[unit];
    if (sum != 0 && sum != zeros && sum != kLostSum) continue;
    entry.data.reset(unit);
    if (sum != 0) (sum == zeros ? entry.zeros : entry.lost).set(unit);
  }
  if (entry.isInline()) entry.inlined = get(entry.data);
  return entry;
}

void BlockSums::set(const UnitSet& units, const std::vector<uint64_t>& sums) {
  KJ_REQUIRE(sums.size() == units.count());
  const auto* next = sums.data();
  for (auto run : runsOf(units)) {
    if (byUnit_.size() < run.end) byUnit_.resize(run.end);
    std::copy_n(next, run.end - run.first, byUnit_.data() + run.first);
    next += run.end - run.first;
  }
}

void BlockSums::fill(const UnitSet& units, uint64_t sum) {
  set(units, std::vector(units.count(), sum));
}

}  // namespace dfs::block
