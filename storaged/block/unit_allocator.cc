#include "storaged/block/unit_allocator.h"

#include "storaged/block/sharing.h"

#include <algorithm>

namespace dfs::block {
namespace {

UnitSet placesIn(uint64_t slot) {
  return unitRange(0, bytesIn(slot) / kUnitBytes);
}

}  // namespace

void UnitAllocator::Claim::add(const Layout& places) {
  for (auto& [slot, units] : places.slots) {
    if (!places_.slots.contains(slot)) allocator_.claims_.emplace(slot, this);
  }
  places_.add(places);
}

void UnitAllocator::Claim::end(const Layout& used) {
  for (auto& [slot, units] : places_.without(used).slots)
    allocator_.noteUnused(block_, slot, units);
  for (auto& [slot, units] : places_.slots) {
    auto entry = allocator_.claims_.lower_bound(slot);
    while (entry->second != this) ++entry;
    allocator_.claims_.erase(entry);
  }
  places_ = {};
}

UnitSet UnitAllocator::recentlyDropped(uint64_t slot) const {
  UnitSet units;
  for (const auto* generation : {&dropped_, &reclaiming_}) {
    auto found = generation->find(slot);
    if (found != generation->end()) units |= found->second.referenced;
  }
  return units;
}

UnitSet UnitAllocator::held(uint64_t slot) const {
  auto units = recentlyDropped(slot);
  for (auto [claim, end] = claims_.equal_range(slot); claim != end; ++claim)
    units |= claim->second->places_.unitsOf(slot);
  if (punching_ && punching_->first == slot) units |= punching_->second;
  return units;
}

Layout UnitAllocator::assign(Claim& claim, const BlockRecord& record, const UnitSet& units) {
  Layout places;
  auto left = units;
  for (auto slot : record.layout.fullestFirst()) {
    if (left.none()) break;
    if (!record.shared && bytesIn(slot) < record.length) continue;  // the block is leaving it
    if (segments_.isUnusable(slot)) continue;
    auto taken = record.layout.unitsOf(slot) | held(slot) | ~placesIn(slot);
    if (record.shared) taken |= index_.shared().referenced(slot);
    for (auto run : runsOf(left)) {  // whole, so that one read finds it again
      auto wanted = unitRange(run.first, run.end);
      if ((wanted & taken).any()) continue;
      places.slots[slot] |= wanted;
      left &= ~wanted;
    }
  }
  if (left.any()) places.slots[pool_.take(kindFor(record.length))] = left;
  claim.add(places);
  return places;
}

UnitSet UnitAllocator::exclusive(const BlockRecord& record) {
  auto own = record.layout.units();
  for (auto& [slot, units] : record.layout.slots) {
    if (segments_.isUnusable(slot)) own &= ~units;
  }
  if (!record.shared) return own;
  for (auto& [slot, units] : record.layout.slots) own &= ~(units & held(slot));
  return own & ~sharedPart(index_, record).units();
}

Layout UnitAllocator::reusable(const BlockRecord& record) {
  if (record.shared) return {};  // another block may have dropped them
  Layout places;
  auto holes = ~record.layout.units();
  for (auto& [slot, units] : record.layout.slots) {
    auto found = recentlyDropped(slot) & holes;
    if (found.none() || bytesIn(slot) < record.length || segments_.isUnusable(slot)) continue;
    places.slots[slot] = found;
    holes &= ~found;
  }
  return places;
}

UnitAllocator::Dropped& UnitAllocator::noteUnused(BlockId block, uint64_t slot,
                                                  const UnitSet& units) {
  pool_.markDropped(slot);
  auto& dropped = dropped_[slot];
  droppedBytes_ += (units & ~dropped.units).count() * kUnitBytes;
  dropped.block = block;
  dropped.units |= units;
  return dropped;
}

void UnitAllocator::drop(BlockId block, const Layout& places) {
  for (auto& [slot, units] : places.slots) noteUnused(block, slot, units).referenced |= units;
}

SlotOwners UnitAllocator::unsettled() const {
  SlotOwners owners;
  for (const auto* generation : {&reclaiming_, &dropped_}) {
    for (const auto& [slot, dropped] : *generation) owners[slot] = dropped.block;
  }
  for (auto [slot, claim] : claims_) owners[slot] = claim->block_;
  return owners;
}

void UnitAllocator::settleLater(const SlotOwners& slots) {
  for (auto [slot, owner] : slots) noteUnused(owner, slot, placesIn(slot));
}

void UnitAllocator::beginCheckpoint() {
  KJ_ASSERT(reclaiming_.empty());
  reclaiming_.swap(dropped_);
  droppedBytes_ = 0;
}

kj::Maybe<UnitSet> UnitAllocator::inUse(uint64_t slot, BlockId owner) {
  auto layout = index_.find(owner).orDefault(BlockRecord()).layout;
  auto units = layout.unitsOf(slot) | index_.shared().referenced(slot) | held(slot);
  bool named = layout.slots.contains(slot) || claims_.contains(slot) || dropped_.contains(slot);
  if (units.none() && !named) return nullptr;
  return units;
}

Task<Errno> UnitAllocator::reclaim() {
  constexpr size_t kSlotsAtOnce = 4096;
  auto turn = co_await punchTurn_.alone();
  auto err = Errno::OK;
  std::vector<uint64_t> unused;
  while (!reclaiming_.empty() && err == Errno::OK) {
    auto slot = reclaiming_.begin()->first;
    co_await index_.prefetchSlot(slot, reclaiming_.begin()->second.block);
    auto dropped = reclaiming_.extract(slot).mapped();
    auto used = inUse(slot, dropped.block);
    KJ_IF_MAYBE(units, used) {
      err = co_await punch(slot, dropped.units & ~*units);
    } else {
      unused.push_back(slot);
    }
    if (err == Errno::OK && (reclaiming_.empty() || unused.size() == kSlotsAtOnce))
      err = co_await pool_.release(std::exchange(unused, {}));
  }
  co_return err;
}

Task<Errno> UnitAllocator::sweep(BlockId block) {
  auto turn = co_await punchTurn_.alone();  // also keeps its slots from being released
  co_await index_.prefetchForUpdate(block);
  auto record = index_.peek(block).orDefault(BlockRecord());
  for (auto& entry : record.layout.slots) {
    auto slot = entry.first;
    if (record.shared && index_.shared().users(slot, 1) != std::vector{block}) continue;
    auto unused = placesIn(slot) & ~inUse(slot, block).orDefault(UnitSet());
    auto err = co_await punch(slot, unused);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Errno> UnitAllocator::punch(uint64_t slot, UnitSet units) {
  punching_.emplace(slot, units);
  KJ_DEFER({
    punching_.reset();
    punched_.wake();
  });
  auto runs = runsOf(units);
  for (auto run : runs) {
    auto space = co_await segments_.punch(slot, run.span());
    if (!space.ok()) co_return space.err();
    if (*space == Segments::Space::KEPT) break;  // it stays with the slot
  }
  co_return Errno::OK;
}

}  // namespace dfs::block
