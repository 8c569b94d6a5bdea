#include "storaged/block/segments.h"

#include <kj/debug.h>

#include <algorithm>
#include <cstdio>

namespace dfs::block {
namespace {

constexpr uint64_t kLargeBytes = 256u << 10;

uint64_t pieceOf(uint64_t slot, uint32_t offset) {
  return slot * (kBlockBytes / kReadBytesMax) + offset / kReadBytesMax;
}

kj::String nameOf(uint64_t segment) {
  char name[40];
  auto kind = kindOf(segment);
  auto number = static_cast<unsigned long long>(segment - firstSlot(kind));
  if (kind == 0) {
    std::snprintf(name, sizeof name, "segments/%06llu", number);
  } else {
    std::snprintf(name, sizeof name, "segments/%uk-%06llu", kSlotBytes[kind] >> 10, number);
  }
  return kj::str(name);
}

uint64_t fileOffset(uint64_t slot, uint32_t offset) {
  return (slot - firstSlotIn(segmentOf(slot))) * bytesIn(slot) + offset;
}

}  // namespace

Segments::Segments(Env& env) : env_(env) {
  for (size_t kind = 0; kind < ends_.size(); ++kind) ends_[kind] = firstSlot(kind);
}

void Segments::wereUsed(const Ends& ends) {
  for (size_t kind = 0; kind < ends_.size(); ++kind) ends_[kind] = kj::max(ends_[kind], ends[kind]);
}

void Segments::wasUsed(uint64_t slot) {
  KJ_REQUIRE(kindOf(slot) < ends_.size(),
             "a block of the index is in a slot that cannot be: the index is damaged", slot);
  ends_[kindOf(slot)] = kj::max(ends_[kindOf(slot)], slot + 1);
}

void Segments::startMarking() {
  marking_ = true;
  for (size_t kind = 0; kind < ends_.size(); ++kind)
    marked_[kind].resize(ends_[kind] - firstSlot(kind), false);
}

bool Segments::mark(uint64_t slot) {
  auto& marked = marked_[kindOf(slot)];
  auto number = slot - firstSlot(kindOf(slot));
  if (number >= marked.size() || marked[number]) return false;
  marked[number] = true;
  return true;
}

void Segments::markUsed(uint64_t slot) {
  KJ_REQUIRE(kindOf(slot) < ends_.size() && slot < ends_[kindOf(slot)],
             "a block of the index is in a slot that was never used: the index is damaged", slot);
  bool isNew = slot - firstSlot(kindOf(slot)) >= marked_[kindOf(slot)].size();
  KJ_REQUIRE(isNew || mark(slot), "two blocks of the index are in one slot: the index is damaged",
             slot);
}

void Segments::allMarked() {
  for (size_t kind = 0; kind < marked_.size(); ++kind) {
    for (size_t i = 0; i < marked_[kind].size(); ++i) {
      if (!marked_[kind][i]) free_.insert(firstSlot(kind) + i);
    }
    marked_[kind] = {};
  }
  marking_ = false;
}

uint64_t Segments::take(uint32_t bytes) {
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

std::vector<Segments::Freed> Segments::takeFree(uint64_t from, size_t max) {
  std::vector<Freed> slots;
  for (auto at = free_.lower_bound(from); at != free_.end() && slots.size() < max;
       at = free_.erase(at))
    slots.push_back({*at, 0});
  return slots;
}

Task<Errno> Segments::punch(uint64_t slot, uint32_t offset, uint32_t bytes) {
  auto segment = segmentOf(slot);
  auto err = co_await open(segment);
  if (err != Errno::OK) co_return err;
  co_return co_await files_[segment].file->punch(fileOffset(slot, offset), bytes);
}

Task<Errno> Segments::release(std::vector<Freed> slots) {
  // Neighbours go together.
  std::sort(slots.begin(), slots.end(),
            [](const Freed& a, const Freed& b) { return a.slot < b.slot; });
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

Task<Errno> Segments::releaseRun(const std::vector<Freed>& slots, size_t first, size_t count) {
  // A reference: release() awaits this.
  auto slot = slots[first].slot;
  auto segment = segmentOf(slot);
  auto err = co_await open(segment);
  if (err != Errno::OK) co_return err;
  err = co_await files_[segment].file->punch(fileOffset(slot, 0), uint64_t(count) * bytesIn(slot));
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

Task<Errno> Segments::emptyIfUnused(uint64_t segment) {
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
  auto& file = *files_[segment].file;
  auto err = co_await file.truncate(0);
  if (err == Errno::OK) err = co_await file.truncate(kSegmentBytes);
  for (auto slot = first; slot < behind; ++slot) free_.insert(slot);
  co_return err;
}

Task<Errno> Segments::allocate(uint64_t slot, uint32_t offset, uint32_t bytes) {
  auto segment = segmentOf(slot);
  auto err = co_await open(segment);
  if (err != Errno::OK) co_return err;
  err = co_await files_[segment].file->allocate(fileOffset(slot, offset), bytes);
  co_return err;
}

Task<Errno> Segments::open(uint64_t segment) {
  auto& f = files_[segment];
  if (f.file.get() != nullptr) co_return Errno::OK;
  if (f.opening == nullptr) f.opening = kj::Promise<Errno>(openNow(segment)).fork();
  auto opened = KJ_ASSERT_NONNULL(f.opening).addBranch();
  auto err = co_await kj::mv(opened);
  co_return err;
}

Task<Errno> Segments::openNow(uint64_t segment) {
  // In a later turn, so that `opening` is set before it ends.
  co_await kj::evalLater([]() {});
  auto name = nameOf(segment);
  auto opened = co_await env_.disk.open(name, OpenMode::MUST_EXIST);
  if (!opened.ok() && opened.err() == Errno::NO_ENT) {
    namesDirty_ = true;
    opened = co_await env_.disk.open(name, OpenMode::CREATE);
    if (opened.ok()) {
      // Its full size at once: writes that extend a file go one at a time.
      auto err = co_await (*opened)->truncate(kSegmentBytes);
      if (err != Errno::OK) opened = err;
    }
  }
  auto& f = files_[segment];
  if (opened.ok()) {
    f.file = kj::mv(*opened);
  } else {
    f.failed = std::exchange(f.opening, nullptr);  // room may come
    co_return opened.err();
  }
  co_return Errno::OK;
}

Task<Errno> Segments::write(uint64_t slot, uint32_t offset, Bytes data) {
  auto segment = segmentOf(slot);
  auto err = co_await open(segment);
  if (err != Errno::OK) co_return err;
  auto& file = *files_[segment].file;
  dirty_.insert(segment);
  auto at = fileOffset(slot, offset);
  bool large = data.size() >= kLargeBytes;
  if (!large) readOnce_.again(pieceOf(slot, offset));  // it lies in the page cache now
  auto work = large ? file.writeLarge(at, data) : file.write(at, data);
  err = co_await kj::mv(work);
  dirty_.insert(segment);  // again: a sync may have begun meanwhile
  co_return err;
}

Task<Outcome<size_t>> Segments::read(uint64_t slot, uint32_t offset, kj::ArrayPtr<kj::byte> into,
                                     From source) {
  auto segment = segmentOf(slot);
  auto err = co_await open(segment);
  if (err != Errno::OK) co_return err;
  auto& file = *files_[segment].file;
  auto at = fileOffset(slot, offset);
  bool once = source == From::DISK ||
              (into.size() >= kLargeBytes && !readOnce_.again(pieceOf(slot, offset)));
  auto work = once ? file.readLarge(at, into) : file.read(at, into);
  auto n = co_await kj::mv(work);
  co_return n;
}

Task<Errno> Segments::sync() {
  auto segments = std::exchange(dirty_, {});
  bool names = std::exchange(namesDirty_, false);
  auto results = kj::heapArrayBuilder<kj::Promise<Errno>>(segments.size() + names);
  for (auto s : segments) {
    auto err = co_await open(s);
    if (err != Errno::OK) co_return err;
  }
  for (auto s : segments) results.add(files_[s].file->sync());
  if (names) results.add(env_.disk.syncDirectory("segments"));
  auto all = kj::joinPromises(results.finish());
  auto errors = co_await kj::mv(all);
  for (auto err : errors) {
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

}  // namespace dfs::block
