#include "storaged/block/slot_pool.h"

#include <kj/debug.h>

namespace dfs::block {

SlotPool::SlotPool(Segments& segments, IndexKv& kv) : segments_(segments), free_(kv) {
  for (size_t kind = 0; kind < kSlotBytes.size(); ++kind) ends_.push_back(firstSlot(kind));
}

void SlotPool::wereUsed(const Ends& ends) {
  for (size_t kind = 0; kind < ends.size(); ++kind) {
    ends_[kind] = kj::max(ends_[kind], ends[kind]);
    segments_.expectFilesBelow(ends[kind]);
  }
}

void SlotPool::wereUsed(const Layout& layout) {
  for (auto& entry : layout.slots) {
    auto slot = entry.first;
    KJ_REQUIRE(kindOf(slot) < ends_.size(),
               "a block of the index is in a slot that cannot be: the index is damaged", slot);
    ends_[kindOf(slot)] = kj::max(ends_[kindOf(slot)], slot + 1);
  }
}

Task<std::vector<uint64_t>> SlotPool::retake(uint64_t slot) {
  co_await free_.prefetch(slot);
  std::vector<uint64_t> taken;
  if (free_.remove(slot)) taken.push_back(slot);
  for (auto& end = ends_.at(kindOf(slot)); end <= slot; ++end) taken.push_back(end);
  co_return taken;
}

void SlotPool::startMarking() {
  marking_ = true;
  for (size_t kind = 0; kind < ends_.size(); ++kind)
    marked_[kind].resize(ends_[kind] - firstSlot(kind), false);
}

void SlotPool::markDropped(uint64_t slot) {
  if (marking_) dropped_.insert(slot);
}

void SlotPool::markUsed(uint64_t slot, bool shared) {
  KJ_REQUIRE(kindOf(slot) < ends_.size() && slot < ends_[kindOf(slot)],
             "a block of the index is in a slot that was never used: the index is damaged", slot);
  auto& marked = marked_[kindOf(slot)];
  auto number = slot - firstSlot(kindOf(slot));
  if (number >= marked.size()) return;
  // A block that was seen before it began to share has only sharing ones after it.
  KJ_REQUIRE(shared || !marked[number],
             "two blocks of the index are in one slot: the index is damaged", slot);
  marked[number] = true;
}

Task<void> SlotPool::allMarked() {
  for (size_t kind = 0; kind < marked_.size(); ++kind) {
    auto& marked = marked_[kind];
    for (size_t first = 0; first < marked.size(); first += kUnitsPerBlock) {
      auto start = firstSlot(kind) + first;
      co_await free_.prefetch(start);
      UnitSet unused;
      for (size_t i = 0; i < kUnitsPerBlock && first + i < marked.size(); ++i)
        unused[i] = !marked[first + i] && !dropped_.contains(start + i);
      for (auto run : runsOf(unused)) free_.add(start + run.first, start + run.end);
    }
    marked = std::vector<bool>();
  }
  dropped_.clear();
  marking_ = false;
}

uint64_t SlotPool::take(size_t kind) {
  if (marking_) return takeUnused(kind);
  // In rotation, or one with too little space would be tried again and again on a full disk.
  auto slot = lowestKept(std::max(nextKept_[kind], firstSlot(kind)));
  if (!slot) slot = lowestKept(firstSlot(kind));
  if (slot) {
    nextKept_[kind] = *slot + 1;
    auto kept = kept_.at(segmentOf(*slot));
    --kept.slots;
    setKept(segmentOf(*slot), kept);
  } else {
    slot = free_.lowest(firstSlot(kind));
    while (slot && !mayTake(*slot)) slot = free_.lowest(firstSlotIn(segmentOf(*slot) + 1));
  }
  if (!slot) return takeUnused(kind);
  KJ_ASSERT(free_.remove(*slot));
  return *slot;
}

bool SlotPool::mayTake(uint64_t slot) const {
  return !busy_.contains(segmentOf(slot)) && !segments_.isUnusable(slot);
}

uint64_t SlotPool::takeUnused(size_t kind) {
  auto& end = ends_[kind];
  while (segments_.isUnusable(end)) {
    auto behind = firstSlotIn(segmentOf(end) + 1);
    free_.add(end, behind);
    end = behind;
  }
  return end++;
}

std::optional<uint64_t> SlotPool::lowestKept(uint64_t from) {
  for (auto kept = kept_.lower_bound(segmentOf(from));
       kept != kept_.end() && kindOf(kept->first) == kindOf(from); ++kept) {
    auto slot = free_.lowest(std::max(from, firstSlotIn(kept->first)));
    if (slot && *slot < kept->second.end && mayTake(*slot)) return slot;
  }
  return std::nullopt;
}

void SlotPool::setKept(uint64_t segment, Kept kept) {
  if (auto old = kept_.extract(segment)) keptBytes_ -= old.mapped().slots * old.mapped().bytesEach;
  auto bytes = kept.slots * kept.bytesEach;
  if (bytes > 0) kept_.emplace(segment, kept);
  keptBytes_ += bytes;
}

Task<Outcome<Segments::Space>> SlotPool::punchRun(uint64_t first, uint64_t end) {
  return segments_.punch(first, {0, static_cast<uint32_t>((end - first) * bytesIn(first))});
}

Task<Errno> SlotPool::release(std::vector<uint64_t> slots) {
  std::set<uint64_t> unpunched;  // segments
  // Neighbours go together.
  for (size_t first = 0, end = 0; first < slots.size(); first = end) {
    auto slot = slots[first];
    while (end < slots.size() && slots[end] == slot + (end - first) &&
           segmentOf(slots[end]) == segmentOf(slot)) {
      ++end;
    }
    auto space = co_await punchRun(slot, slot + (end - first));
    if (!space.ok()) co_return space.err();
    co_await free_.prefetch(slot);
    free_.add(slot, slot + (end - first));
    if (*space == Segments::Space::KEPT) unpunched.insert(segmentOf(slot));
  }
  for (auto segment : unpunched) {
    auto err = co_await settleUnpunched(segment);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Outcome<uint64_t>> SlotPool::punchFree(uint64_t from) {
  co_await free_.prefetch(from);
  auto first = free_.lowest(from);
  if (!first) co_return Errno::NO_ENT;
  auto segment = segmentOf(*first);
  auto end = free_.runEnd(*first, usedEndOf(segment));
  auto busy = busy_.insert(segment);
  KJ_DEFER(busy_.erase(busy));
  auto space = co_await punchRun(*first, end);
  auto err = space.err();
  if (space.ok() && *space == Segments::Space::KEPT) err = co_await settleUnpunched(segment);
  if (err != Errno::OK) co_return err;
  co_return end;
}

Task<void> SlotPool::measureKept() {
  for (uint64_t from = 0; kindOf(from) < kSlotBytes.size() && !segments_.punches();) {
    co_await free_.prefetch(from);
    auto slot = free_.lowest(from);
    // A file that fails here is left to the request or scrub that needs it.
    if (slot) (void)co_await settleUnpunched(segmentOf(*slot));
    from = slot ? firstSlotIn(segmentOf(*slot) + 1) : firstSlot(kindOf(from) + 1);
  }
}

uint64_t SlotPool::usedEndOf(uint64_t segment) const {
  return std::min(firstSlotIn(segment + 1), ends_[kindOf(segment)]);
}

bool SlotPool::hasFree() {
  return std::any_of(ends_.begin(), ends_.end(), [this](uint64_t end) {
    return free_.lowest(firstSlot(kindOf(end))).has_value();
  });
}

bool SlotPool::isInThinSegment(uint64_t slot) {
  auto first = firstSlotIn(segmentOf(slot)), end = usedEndOf(segmentOf(slot));
  return 2 * free_.count(first, end) > end - first;
}

Task<Errno> SlotPool::settleUnpunched(uint64_t segment) {
  auto occupied = co_await segments_.occupied(segment);
  if (!occupied.ok()) co_return occupied.err();
  setKept(segment, {});
  auto first = firstSlotIn(segment), end = usedEndOf(segment), behind = firstSlotIn(segment + 1);
  // Both: some file systems report no bytes for any file, and a failed truncation leaves no slots.
  if (occupied->bytes == 0 && occupied->slots == 0) co_return Errno::OK;
  if (free_.runEnd(first, end) != end) {
    // Where a punch has only failed for want of room, most free slots have no space, and a scrub repeats it.
    if (segments_.punches()) co_return Errno::OK;
    auto written = std::clamp<uint64_t>(occupied->slots, 1, end - first);
    auto each = occupied->bytes > 0 ? occupied->bytes / written : bytesIn(first);
    setKept(segment, {.slots = free_.count(first, first + written),
                      .bytesEach = std::min<uint64_t>(each, bytesIn(first)),
                      .end = first + written});
    co_return Errno::OK;
  }
  // Only an empty file gives the space back.
  free_.add(first, behind);
  ends_[kindOf(segment)] = kj::max(ends_[kindOf(segment)], behind);
  auto busy = busy_.insert(segment);
  KJ_DEFER(busy_.erase(busy));
  auto err = co_await segments_.empty(segment);
  co_return err == Errno::NO_SPACE ? Errno::OK : err;
}

}  // namespace dfs::block
