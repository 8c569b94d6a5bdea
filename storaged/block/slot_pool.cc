#include "storaged/block/slot_pool.h"

#include <kj/debug.h>

namespace dfs::block {

SlotPool::SlotPool(Segments& segments) : segments_(segments) {
  for (size_t kind = 0; kind < ends_.size(); ++kind) ends_[kind] = firstSlot(kind);
}

void SlotPool::wereUsed(const Ends& ends) {
  for (size_t kind = 0; kind < ends_.size(); ++kind) ends_[kind] = kj::max(ends_[kind], ends[kind]);
}

void SlotPool::wereUsed(const Layout& layout) {
  for (auto& entry : layout.slots) {
    auto slot = entry.first;
    KJ_REQUIRE(kindOf(slot) < ends_.size(),
               "a block of the index is in a slot that cannot be: the index is damaged", slot);
    ends_[kindOf(slot)] = kj::max(ends_[kindOf(slot)], slot + 1);
  }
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

void SlotPool::allMarked() {
  for (size_t kind = 0; kind < marked_.size(); ++kind) {
    for (size_t i = 0; i < marked_[kind].size(); ++i) {
      auto slot = firstSlot(kind) + i;
      if (!marked_[kind][i] && !dropped_.contains(slot)) free_.insert(slot);
    }
    marked_[kind] = {};
  }
  dropped_.clear();
  marking_ = false;
}

uint64_t SlotPool::take(uint32_t bytes) {
  auto kind = kindFor(bytes);
  if (marking_) return ends_[kind]++;
  auto kept = kept_.lower_bound(firstSlot(kind));
  if (kept != kept_.end() && kindOf(kept->first) == kind) {
    auto slot = kept->first;
    keptBytes_ -= kept->second;
    kept_.erase(kept);
    return slot;
  }
  auto free = free_.lower_bound(firstSlot(kind));
  if (free == free_.end() || kindOf(*free) != kind) return ends_[kind]++;
  auto slot = *free;
  free_.erase(free);
  return slot;
}

std::vector<SlotPool::Freed> SlotPool::takeFree(uint64_t from, size_t max) {
  std::vector<Freed> slots;
  for (auto at = free_.lower_bound(from); at != free_.end() && slots.size() < max;
       at = free_.erase(at))
    slots.push_back({*at, 0});
  return slots;
}

Task<Errno> SlotPool::release(std::vector<Freed> slots) {
  // Neighbours go together.
  for (size_t first = 0, end = 0; first < slots.size(); first = end) {
    auto segment = segmentOf(slots[first].slot);
    while (end < slots.size() && slots[end].slot == slots[first].slot + (end - first) &&
           segmentOf(slots[end].slot) == segment) {
      ++end;
    }
    auto err = co_await releaseRun(slots, first, end - first);
    if (err != Errno::OK) co_return err;
  }
  if (kept_.empty()) co_return Errno::OK;
  std::set<uint64_t> segments;
  for (auto& freed : slots) segments.insert(segmentOf(freed.slot));
  for (auto segment : segments) {
    auto err = co_await emptyIfUnused(segment);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Errno> SlotPool::releaseRun(const std::vector<Freed>& slots, size_t first, size_t count) {
  // A reference: release() awaits this.
  auto slot = slots[first].slot;
  BlockSpan all{0, static_cast<uint32_t>(count * bytesIn(slot))};
  auto err = co_await segments_.punch(slot, all);
  // Some need room to cut a file into more pieces.
  bool kept = err == Errno::NOT_SUP || err == Errno::NO_SPACE;
  if (err != Errno::OK && !kept) co_return err;
  for (size_t i = first; i < first + count; ++i) {
    if (!kept) {
      free_.insert(slots[i].slot);
    } else {
      kept_[slots[i].slot] = slots[i].bytes;
      keptBytes_ += slots[i].bytes;
    }
  }
  co_return Errno::OK;
}

Task<Errno> SlotPool::emptyIfUnused(uint64_t segment) {
  // Where its slots keep their space: only an empty file gives that back.
  auto& end = ends_[kindOf(segment)];
  auto first = firstSlotIn(segment), behind = firstSlotIn(segment + 1);
  bool anyKept = false;
  for (auto slot = first; slot < behind && slot < end; ++slot) {
    bool kept = kept_.count(slot) != 0;
    if (!kept && free_.count(slot) == 0) co_return Errno::OK;
    anyKept = anyKept || kept;
  }
  if (!anyKept) co_return Errno::OK;
  // Nobody takes one of them meanwhile.
  for (auto slot = first; slot < behind && slot < end; ++slot) {
    free_.erase(slot);
    auto kept = kept_.find(slot);
    if (kept == kept_.end()) continue;
    keptBytes_ -= kept->second;
    kept_.erase(kept);
  }
  end = kj::max(end, behind);
  auto err = co_await segments_.empty(segment);
  for (auto slot = first; slot < behind; ++slot) free_.insert(slot);
  co_return err;
}

}  // namespace dfs::block
