#include "storaged/block/segments.h"

#include "storaged/block/scrub_mark.h"

#include <kj/debug.h>
#include <kj/vector.h>

#include <algorithm>
#include <cstdio>

namespace dfs::block {
namespace {

constexpr uint64_t kFewerFilesMs = 60'000;

uint64_t pieceOf(uint64_t slot, uint32_t offset) {
  return slot * (kBlockBytes / kReadBytesMax) + offset / kReadBytesMax;
}

kj::String segmentName(uint64_t segment) {
  char name[40];
  auto kind = kindOf(segment);
  auto number = static_cast<unsigned long long>(segment - firstSlot(kind));
  if (kind == 0) {
    std::snprintf(name, sizeof name, "segments/%06llu", number);
  } else if (kind == kSumsKind) {
    std::snprintf(name, sizeof name, "sums/%06llu", number);
  } else {
    std::snprintf(name, sizeof name, "segments/%uk-%06llu", kSlotBytes[kind] >> 10, number);
  }
  return kj::str(name);
}

const char* directoryOf(uint64_t segment) {
  return kindOf(segment) == kSumsKind ? "sums" : "segments";
}

uint64_t fileOffset(uint64_t slot, uint32_t offset) {
  return (slot - firstSlotIn(segmentOf(slot))) * bytesIn(slot) + offset;
}

bool isFaultOfFile(Errno err) {
  // Of an open. The others concern the whole file system, the process or its rights.
  return err == Errno::IO || err == Errno::STALE || err == Errno::IS_DIR || err == Errno::LOOP ||
         err == Errno::NO_DATA;
}

}  // namespace

Segments::Segments(Env& env, size_t openFilesMax)
    : env_(env),
      openMax_(std::min(openFilesMax, env.disk.openFilesMax())),
      separatesExtents_(env.disk.freesWholeExtentsOnly()) {}

Task<Outcome<kj::Own<Segments::File>>> Segments::open(uint64_t segment, WhenFull whenFull) {
  while (!files_.contains(segment) && files_.size() >= openLimit() && !closeOne()) {
    if (whenFull == WhenFull::EXCEED || dirty_.empty()) break;
    auto err = co_await sync();
    if (err != Errno::OK) co_return err;
  }
  auto file = entryOf(segment);
  if (file->disk.get() != nullptr) co_return kj::mv(file);
  auto turn = co_await file->opening.alone();
  if (file->disk.get() != nullptr) co_return kj::mv(file);
  auto opened = co_await openOrMake(segment);
  if (!opened.ok()) co_return opened.err();
  if (deferred_.has(segment)) {
    auto err = co_await writeDeferred(segment, **opened);
    if (err != Errno::OK) co_return err;
  }
  file->disk = kj::mv(*opened);
  co_return kj::mv(file);
}

kj::Own<Segments::File> Segments::entryOf(uint64_t segment) {
  auto& entry = files_[segment];
  if (entry.get() == nullptr) entry = kj::refcounted<File>();
  return kj::addRef(*entry);
}

Task<Outcome<bool>> Segments::defer(uint64_t segment, LoggedUnits units) {
  auto file = entryOf(segment);
  auto turn = co_await file->opening.alone();
  if (file->disk.get() != nullptr) co_return false;
  auto err = co_await deferred_.add(segment, kj::mv(units));
  if (err != Errno::OK) co_return err;
  co_return true;
}

Task<Errno> Segments::writeDeferred(uint64_t segment, DiskFile& file) {
  auto units = co_await deferred_.read(segment);
  auto buffer = kj::heapArray<kj::byte>(kUnitBytes);
  for (const auto& unit : units) {
    expandUnit(unit.second, buffer.begin());
    auto err =
        co_await file.write(fileOffset(unit.first.first, unit.first.second * kUnitBytes), buffer);
    if (err != Errno::OK) co_return err;
  }
  auto err = co_await file.sync();
  if (err != Errno::OK) co_return syncError_ = err;
  // The file may have been made anew.
  err = co_await env_.disk.syncDirectory(directoryOf(segment));
  if (err == Errno::OK) err = co_await deferred_.remove(segment);
  co_return err;
}

Task<Outcome<kj::Own<DiskFile>>> Segments::openOrMake(uint64_t segment) {
  auto name = segmentName(segment);
  bool isExpected = expected_.contains(segment);
  auto opened = co_await env_.disk.open(name, isExpected ? OpenMode::MUST_EXIST : OpenMode::CREATE);
  if (isExpected && opened.err() == Errno::NO_ENT) {
    co_await noteDamage(segment, "is missing");
    opened = co_await env_.disk.open(name, OpenMode::CREATE);
  } else if (isExpected && opened.ok() && punches_ && (*opened)->size() < kSegmentBytes) {
    co_await noteDamage(segment, "is shorter than it should be");
  }
  if (isFaultOfFile(opened.err())) {
    if (unusable_.insert(segment).second && health_ != nullptr) {
      health_->survived(std::string(name.cStr()) + " cannot be opened, and is no longer used");
      if (isExpected) co_await noteDamage(segment, "cannot be opened");
    }
    co_return Errno::CORRUPT;
  }
  if (!opened.ok()) co_return opened.err();
  unusable_.erase(segment);
  if ((*opened)->size() < kSegmentBytes) {
    dirtyDirectories_.insert(directoryOf(segment));
    // Its full size at once: writes that extend a file go one at a time.
    auto err = Errno::OK;
    if (punches_) err = co_await (*opened)->truncate(kSegmentBytes);
    if (err != Errno::OK) co_return err;
    if (punches_) dirty_.insert(segment);  // or after a power cut it would look truncated
  }
  expected_.insert(segment);
  co_return kj::mv(opened);
}

Task<void> Segments::noteDamage(uint64_t segment, const char* what) {
  // Only a scrub can tell whether blocks are affected. The mark comes first: making the file anew removes the evidence.
  expected_.erase(segment);  // once is enough
  if (health_ == nullptr) co_return;
  auto message = kj::str(segmentName(segment), " ", what, ": all blocks will be verified");
  KJ_LOG(WARNING, message);
  (void)co_await setScrubMark(env_.disk);  // BadBlocks tries again
  health_->noteDamagedSegment();
}

void Segments::expectFilesBelow(uint64_t slot) {
  for (auto segment = firstSlot(kindOf(slot)); firstSlotIn(segment) < slot; ++segment)
    expected_.insert(segment);
}

Task<void> Segments::checkExpectedFiles() {
  for (auto next = expected_.begin(); next != expected_.end();) {
    auto segment = *next;
    if (alreadyOpen(segment).get() == nullptr) {
      // Not through open(), which would displace the files that are in use.
      auto name = segmentName(segment);
      auto file = co_await env_.disk.open(name, OpenMode::MUST_EXIST);
      if (!file.ok() || (punches_ && (*file)->size() < kSegmentBytes) || deferred_.has(segment))
        co_await tryToOpen(firstSlotIn(segment));
    }
    next = expected_.upper_bound(segment);
  }
}

Task<void> Segments::tryToOpen(uint64_t slot) {
  (void)co_await open(segmentOf(slot));  // other errors recur where the file is needed
}

kj::Own<Segments::File> Segments::alreadyOpen(uint64_t segment) {
  auto found = files_.find(segment);
  if (found == files_.end() || found->second->disk.get() == nullptr) return {};
  return kj::addRef(*found->second);
}

bool Segments::closeOne() {
  // In rotation. A dirty file stays open, or its sync could miss a failed write-back.
  auto next = files_.lower_bound(closeNext_);
  for (auto left = files_.size(); left > 0; --left, ++next) {
    if (next == files_.end()) next = files_.begin();
    if (next->second->isShared() || dirty_.contains(next->first)) continue;
    closeNext_ = next->first + 1;
    files_.erase(next);
    return true;
  }
  return false;
}

size_t Segments::openLimit() {
  return env_.clock.bootMs() < fewerUntilMs_ ? fewerFiles_ : openMax_;
}

void Segments::makeDoWithFewerFiles() {
  fewerFiles_ = std::max<size_t>(std::min(openLimit(), files_.size()) / 2, 1);
  fewerUntilMs_ = env_.clock.bootMs() + kFewerFilesMs;
  while (files_.size() >= fewerFiles_ && closeOne()) continue;
  if (!dirty_.empty()) (void)sync();  // for the next try; its error stays
}

Task<Errno> Segments::write(uint64_t slot, uint32_t offset, Bytes data) {
  auto file = co_await open(segmentOf(slot));
  if (!file.ok()) co_return file.err();
  auto at = fileOffset(slot, offset);
  bool large = data.size() >= kLargeBytes;
  if (separatesExtents_ && !large && offset == 0) {
    // Or the page cache would write neighbours as one extent, whose space returns only with the last of them.
    auto err = co_await (*file)->disk->allocate(at, data.size());
    if (err != Errno::OK && err != Errno::NO_SPACE) co_return err;
  }
  if (!large) readOnce_.again(pieceOf(slot, offset));  // it lies in the page cache now
  auto work = large ? (*file)->disk->writeLarge(at, data) : (*file)->disk->write(at, data);
  auto err = co_await kj::mv(work);
  markDirty(slot);
  co_return err;
}

Task<Errno> Segments::read(uint64_t slot, uint32_t offset, kj::ArrayPtr<kj::byte> into,
                           From source) {
  auto file = alreadyOpen(segmentOf(slot));
  if (file.get() == nullptr) {
    auto opened = co_await open(segmentOf(slot));
    // Without room, a missing file cannot be made anew.
    if (opened.err() == Errno::CORRUPT || opened.err() == Errno::NO_SPACE) co_return Errno::IO;
    if (!opened.ok()) co_return opened.err();
    file = kj::mv(*opened);
  }
  auto at = fileOffset(slot, offset);
  bool once = source == From::DISK ||
              (into.size() >= kLargeBytes && !readOnce_.again(pieceOf(slot, offset)));
  auto work = once ? file->disk->readLarge(at, into) : file->disk->read(at, into);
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

Task<Outcome<Segments::Space>> Segments::punch(uint64_t slot, BlockSpan span) {
  auto file = co_await open(segmentOf(slot));
  if (file.err() == Errno::CORRUPT || file.err() == Errno::NO_SPACE) co_return Space::KEPT;
  if (!file.ok()) co_return file.err();
  auto err = co_await (*file)->disk->punch(fileOffset(slot, span.offset), span.bytes);
  punches_ = err != Errno::NOT_SUP;
  hasFailedPunch_ = hasFailedPunch_ || err == Errno::NO_SPACE;
  if (err == Errno::NOT_SUP || err == Errno::NO_SPACE) co_return Space::KEPT;
  if (err != Errno::OK) co_return err;
  co_return Space::FREED;
}

Task<void> Segments::punchFrom(uint64_t slot) {
  for (;; slot = firstSlotIn(segmentOf(slot) + 1)) {
    auto name = segmentName(segmentOf(slot));
    auto file = co_await env_.disk.open(name, OpenMode::MUST_EXIST);
    if (!file.ok()) co_return;
    co_await (*file)->punch(fileOffset(slot, 0), kSegmentBytes - fileOffset(slot, 0));
  }
}

Task<void> Segments::probePunching() {
  for (size_t kind = 0; kind < kSlotBytes.size(); ++kind) {
    auto name = segmentName(firstSlot(kind));
    auto file = co_await env_.disk.open(name, OpenMode::MUST_EXIST);
    if (!file.ok()) continue;
    auto err = co_await (*file)->punch(kSegmentBytes, kUnitBytes);  // behind its end
    if (err == Errno::NOT_SUP) punches_ = false;
    if (err == Errno::NOT_SUP || err == Errno::OK) break;
  }
}

Task<Errno> Segments::empty(uint64_t segment) {
  auto file = co_await open(segment);
  if (!file.ok()) co_return file.err();
  auto err = co_await (*file)->disk->truncate(0);
  if (err == Errno::OK && punches_) err = co_await (*file)->disk->truncate(kSegmentBytes);
  co_return err;
}

Task<Outcome<Segments::Occupied>> Segments::occupied(uint64_t segment) {
  auto file = co_await open(segment);
  if (file.err() == Errno::NO_SPACE) co_return Occupied{};  // it could not even be made
  if (file.err() == Errno::CORRUPT) co_return Occupied{};   // its space is of no use
  if (!file.ok()) co_return file.err();
  auto bytes = co_await (*file)->disk->allocatedBytes();
  if (!bytes.ok()) co_return bytes.err();
  auto slots = ((*file)->disk->size() + bytesIn(segment) - 1) / bytesIn(segment);
  co_return Occupied{*bytes, slots};
}

Task<Errno> Segments::syncFile(uint64_t segment) {
  auto file = co_await open(segment, WhenFull::EXCEED);
  // A file that this process has written is still open. What an earlier one wrote there is damaged.
  if (file.err() == Errno::CORRUPT || file.err() == Errno::NO_SPACE) co_return Errno::OK;
  if (!file.ok()) co_return file.err();
  co_return co_await (*file)->disk->sync();
}

Task<Errno> Segments::syncOnce() {
  kj::Vector<kj::Promise<Errno>> results;
  std::vector<uint64_t> closed;  // only at a start; they may be more than can be open at once
  for (auto segment : std::exchange(dirty_, {})) {
    if (files_.contains(segment)) {
      results.add(syncFile(segment));
    } else {
      closed.push_back(segment);
    }
  }
  for (const auto& name : std::exchange(dirtyDirectories_, {}))
    results.add(env_.disk.syncDirectory(name.c_str()));
  auto errors = co_await kj::joinPromises(results.releaseAsArray());
  for (auto err : errors) {
    if (err != Errno::OK) syncError_ = err;
  }
  for (auto segment : closed) {
    if (syncError_ == Errno::OK) syncError_ = co_await syncFile(segment);
  }
  co_return syncError_;
}

}  // namespace dfs::block
