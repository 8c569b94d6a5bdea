#include "storaged/block/segments.h"

#include <kj/debug.h>
#include <kj/vector.h>

#include <algorithm>
#include <cstdio>

namespace dfs::block {
namespace {

uint64_t pieceOf(uint64_t slot, uint32_t offset) {
  return slot * (kBlockBytes / kReadBytesMax) + offset / kReadBytesMax;
}

kj::String segmentName(uint64_t segment) {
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

Task<Outcome<kj::Own<Segments::File>>> Segments::open(uint64_t segment) {
  auto& entry = files_[segment];
  if (entry.get() == nullptr) entry = kj::refcounted<File>();
  auto file = kj::addRef(*entry);
  if (files_.size() > openMax_) closeOne();
  if (file->disk.get() != nullptr) co_return kj::mv(file);
  auto turn = co_await file->opening.alone();
  if (file->disk.get() != nullptr) co_return kj::mv(file);
  auto name = segmentName(segment);
  auto opened = co_await env_.disk.open(name, OpenMode::CREATE);
  if (!opened.ok()) co_return opened.err();
  if ((*opened)->size() < kSegmentBytes) {
    namesDirty_ = true;
    // Its full size at once: writes that extend a file go one at a time.
    auto err = co_await (*opened)->truncate(kSegmentBytes);
    if (err != Errno::OK) co_return err;
  }
  file->disk = kj::mv(*opened);
  co_return kj::mv(file);
}

void Segments::closeOne() {
  // In rotation. A dirty file stays open, or its sync could miss a failed write-back.
  auto next = files_.lower_bound(closeNext_);
  if (next == files_.end()) next = files_.begin();
  closeNext_ = next->first + 1;
  if (!next->second->isShared() && !dirty_.contains(next->first)) files_.erase(next);
}

Task<Errno> Segments::write(uint64_t slot, uint32_t offset, Bytes data) {
  auto file = co_await open(segmentOf(slot));
  if (!file.ok()) co_return file.err();
  auto at = fileOffset(slot, offset);
  bool large = data.size() >= kLargeBytes;
  if (!large) readOnce_.again(pieceOf(slot, offset));  // it lies in the page cache now
  auto work = large ? (*file)->disk->writeLarge(at, data) : (*file)->disk->write(at, data);
  auto err = co_await kj::mv(work);
  markDirty(slot);
  co_return err;
}

Task<Errno> Segments::read(uint64_t slot, uint32_t offset, kj::ArrayPtr<kj::byte> into,
                           From source) {
  auto file = co_await open(segmentOf(slot));
  if (!file.ok()) co_return file.err();
  auto at = fileOffset(slot, offset);
  bool once = source == From::DISK ||
              (into.size() >= kLargeBytes && !readOnce_.again(pieceOf(slot, offset)));
  auto work = once ? (*file)->disk->readLarge(at, into) : (*file)->disk->read(at, into);
  auto n = co_await kj::mv(work);
  if (n.ok()) std::fill(into.begin() + *n, into.end(), 0);
  co_return n.err();
}

Task<Errno> Segments::allocate(uint64_t slot, UnitSet units) {
  auto file = co_await open(segmentOf(slot));
  if (!file.ok()) co_return file.err();
  auto runs = runsOf(units);
  for (auto run : runs) {
    auto span = run.span();
    auto err = co_await (*file)->disk->allocate(fileOffset(slot, span.offset), span.bytes);
    if (err != Errno::OK) co_return err;
  }
  markDirty(slot);
  co_return Errno::OK;
}

Task<Errno> Segments::punch(uint64_t slot, BlockSpan span) {
  auto file = co_await open(segmentOf(slot));
  if (!file.ok()) co_return file.err();
  auto err = co_await (*file)->disk->punch(fileOffset(slot, span.offset), span.bytes);
  punches_ = err != Errno::NOT_SUP;
  co_return err;
}

Task<void> Segments::punchFrom(uint64_t slot) {
  for (;; slot = firstSlotIn(segmentOf(slot) + 1)) {
    auto name = segmentName(segmentOf(slot));
    auto file = co_await env_.disk.open(name, OpenMode::MUST_EXIST);
    if (!file.ok()) co_return;
    co_await (*file)->punch(fileOffset(slot, 0), kSegmentBytes - fileOffset(slot, 0));
  }
}

Task<Errno> Segments::empty(uint64_t segment) {
  auto file = co_await open(segment);
  if (!file.ok()) co_return file.err();
  auto err = co_await (*file)->disk->truncate(0);
  if (err == Errno::OK) err = co_await (*file)->disk->truncate(kSegmentBytes);
  co_return err;
}

Task<Errno> Segments::syncOnce() {
  kj::Vector<kj::Promise<Errno>> results;
  while (!dirty_.empty()) {
    kj::Promise<Outcome<kj::Own<File>>> opened = open(*dirty_.begin());
    dirty_.erase(dirty_.begin());
    results.add(opened.then([](Outcome<kj::Own<File>> file) -> kj::Promise<Errno> {
      if (!file.ok()) return file.err();
      auto synced = (*file)->disk->sync();
      return synced.attach(kj::mv(*file));
    }));
  }
  if (std::exchange(namesDirty_, false)) results.add(env_.disk.syncDirectory("segments"));
  auto errors = co_await kj::joinPromises(results.releaseAsArray());
  for (auto err : errors) {
    if (err != Errno::OK) syncError_ = err;
  }
  co_return syncError_;
}

}  // namespace dfs::block
