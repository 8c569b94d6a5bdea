#include "storaged/block/sum_slots.h"

#include "common/async/work_budget.h"
#include "common/base/aligned_bytes.h"
#include "common/base/checksum.h"

namespace dfs::block {
namespace {

constexpr size_t kSumSlotsPerSlice = 256;

}  // namespace

std::optional<BlockSums> SumSlots::inMemory(BlockId block, const SumsEntry& entry) const {
  if (entry.isInline()) return BlockSums(entry, entry.inlined);
  if (entry.slot == 0) return changed_.at(block);
  for (const auto* unwritten : {&placed_, &deferred_}) {
    auto found = unwritten->find(entry.slot);
    if (found != unwritten->end()) return BlockSums(entry, decodeSums(bytesOf(found->second)));
  }
  return std::nullopt;
}

Task<std::optional<BlockSums>> SumSlots::read(SumsEntry entry) {
  auto bytes = kj::heapArray<kj::byte>(entry.data.count() * sizeof(uint64_t));
  auto err = co_await segments_.read(entry.slot, 0, bytes);
  if (err != Errno::OK || checksum(bytes, entry.slot) != entry.checksum) co_return std::nullopt;
  co_return BlockSums(entry, decodeSums(bytes));
}

std::optional<BlockSums> SumSlots::cached(BlockId block, const SumsEntry& entry,
                                          const UnitSet& units) {
  if (entry.isInline()) return BlockSums(entry, entry.inlined);
  if (entry.slot == 0) {
    BlockSums sums;
    sums.set(units, changed_.at(block).get(units));
    return sums;
  }
  if (const auto* ofData = cache_.find(entry)) return BlockSums(entry, *ofData, units);
  return inMemory(block, entry);
}

void SumSlots::cache(const SumsEntry& entry, const BlockSums& sums) {
  cache_.insert(entry, sums.get(entry.data));
}

Task<std::optional<BlockSums>> SumSlots::recompute(SumsEntry entry, Layout layout) {
  BlockSums sums(entry, std::vector(entry.data.count(), kUnknownSum));
  layout = layout.only(entry.data);
  auto logged = writeBack_.find(layout);  // now: they may be written back during the reads
  for (const auto& place : layout.slots) {
    auto runs = runsOf(place.second);
    for (auto run : runs) {
      auto bytes = alignedBytes(run.span().bytes);
      auto err = co_await segments_.read(place.first, run.span().offset, bytes);
      if (err != Errno::OK) co_return std::nullopt;
      for (auto unit = logged.lower_bound({place.first, run.first});
           unit != logged.lower_bound({place.first, run.end}); ++unit)
        expandUnit(unit->second, &bytes[size_t{unit->first.second - run.first} * kUnitBytes]);
      auto found = unitSums(0, bytes);
      sums.set(unitRange(run.first, run.end), {found.begin(), found.end()});
    }
  }
  if (checksum(bytesOf(encodeSums(sums.get(entry.data))), entry.slot) != entry.checksum)
    co_return std::nullopt;
  co_return kj::mv(sums);
}

std::vector<BlockId> SumSlots::changed() const {
  std::vector<BlockId> blocks;
  blocks.reserve(changed_.size());
  for (const auto& entry : changed_) blocks.push_back(entry.first);
  return blocks;
}

void SumSlots::place(BlockId block, uint64_t slot, SumsEntry& entry) {
  auto& bytes = placed_[slot] = encodeSums(changed_.extract(block).mapped().get(entry.data));
  deferred_.erase(slot);
  entry.slot = slot;
  entry.checksum = checksum(bytesOf(bytes), slot);
}

Task<Errno> SumSlots::write(uint64_t slot, std::string bytes) {
  bytes.resize(size_t{unitsUpTo(bytes.size())} * kUnitBytes);
  co_return co_await segments_.write(slot, 0, bytesOf(bytes));
}

Task<Errno> SumSlots::writePlaced() {
  placed_.merge(deferred_);
  if (placed_.empty()) co_return Errno::OK;
  WorkBudget budget(clock_.timer(), kSumSlotsPerSlice);
  bool hasBorrowed = false;
  for (const auto& entry : placed_) {
    auto err = co_await write(entry.first, entry.second);
    if (err == Errno::NO_SPACE && !std::exchange(hasBorrowed, true)) {
      // The end of the checkpoint frees the slots that these replace.
      co_await ballast_.lend(placed_.size() * kSlotBytes[kSumsKind]);
      err = co_await write(entry.first, entry.second);
    }
    if (err == Errno::NO_SPACE && deferred_.size() < kDeferredMax) deferred_.insert(entry);
    // Those for an unusable file are computed anew, too.
    if (err != Errno::OK && err != Errno::NO_SPACE && err != Errno::CORRUPT) co_return err;
    co_await budget.spend(1);
  }
  auto err = co_await segments_.sync();
  if (err == Errno::OK) placed_.clear();
  co_return err;
}

}  // namespace dfs::block
