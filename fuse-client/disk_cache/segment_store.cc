#include "fuse-client/disk_cache/segment_store.h"

#include "common/async/waiting.h"
#include "common/base/shared_bytes.h"
#include "fuse-client/vfs/cache_space.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <unordered_set>

namespace dfs::disk_cache {
namespace {

constexpr uint64_t kSegmentsMin = 256;
constexpr uint64_t kDirectoryShare = 1024;  // of the size, for the file system's own records
constexpr size_t kSegmentsPerLoad = 32;
constexpr uint32_t kBatchBytesMax = 4 << 20;
constexpr uint32_t kUseTimeStepSec = 600;
constexpr size_t kExtentsPerMiss = 2;

bool isZero(Bytes bytes) {
  return std::ranges::all_of(bytes, [](kj::byte one) { return one == 0; });
}

bool hasRoom(const Segment& segment) {
  return segment.end + 2 * kUnitBytes <= segment.name.capacity &&
         (segment.records + 1) * kRecordBytes <= segment.name.indexBytes();
}

}  // namespace

SegmentStore::SegmentStore(Env& env, CacheDisk& disk, CacheIndex& index, Limits limits)
    : env_(env),
      disk_(disk),
      index_(index),
      limits_{limits.bytes - limits.bytes / kDirectoryShare, limits.extents},
      segmentBytes_(std::clamp<uint64_t>(std::bit_floor(limits.bytes / kSegmentsMin),
                                         kSegmentBytesMin, kSegmentBytesMax)),
      admission_(limits.extents / kExtentsPerMiss + 1) {}

// --- loading ---

Task<void> SegmentStore::load(Uuid cluster) {
  cluster_ = cluster;
  auto listing = co_await disk_.list();
  followListing(listing.names);
  std::vector<Segment*> all;
  for (auto& segment : index_.segments()) {
    segment.lastUse = segment.usedSec = 0;
    all.push_back(&segment);
  }
  std::ranges::sort(all, {}, [](auto* one) { return std::pair(one->name.sequence, one->file); });
  for (auto next = all.begin(); next != all.end() && index_.extentCount() < limits_.extents;) {
    auto end = next + std::min<ptrdiff_t>(kSegmentsPerLoad, all.end() - next);
    std::vector<Segment*> some(std::exchange(next, end), end);
    co_await loadRecords(kj::mv(some));
  }
  index_.sortByUsedSec();
  if (!all.empty() && all.back()->savedSec != 0 && hasRoom(*all.back()))
    unfinished_ = all.back()->file;
}

Task<void> SegmentStore::loadRecords(std::vector<Segment*> segments) {
  // A segment of large extents has few records.
  auto start = [](const Segment& segment, uint32_t bytes) {
    return CacheDisk::Read{bytes, {{segment.file, 0, 0, bytes}}};
  };
  std::vector<CacheDisk::Read> reads;
  reads.reserve(segments.size());
  for (auto* segment : segments) reads.push_back(start(*segment, kUnitBytes));
  auto firstUnits = co_await disk_.read(kj::mv(reads));
  for (size_t i = 0; i < segments.size(); ++i) {
    auto records = kj::mv(firstUnits[i].data);
    if (!isZero(records.slice(kUnitBytes - kRecordBytes, kUnitBytes))) {
      std::vector<CacheDisk::Read> whole{start(*segments[i], segments[i]->name.indexBytes())};
      auto contents = co_await disk_.read(kj::mv(whole));
      records = kj::mv(contents[0].data);
    }
    takeRecords(*segments[i], records);
  }
}

void SegmentStore::takeRecords(Segment& segment, Bytes records) {
  for (uint32_t i = 0; i < records.size() / kRecordBytes; ++i) {
    auto record = Record::decode(cluster_, records.slice(size_t{i} * kRecordBytes, records.size()));
    if (!record) continue;
    auto end = record->position + record->range.bytes;
    if (i == 0) {
      segment.usedSec = segment.savedSec = record->usedSec;
    } else if (record->range.bytes != 0 && end <= segment.name.capacity) {
      index_.insert(record->range, segment, record->position);
      segment.records = i + 1;
      segment.end = std::max(segment.end, end);
    }
  }
}

// --- making room ---

void SegmentStore::followListing(const std::vector<std::string>& files) {
  std::unordered_set<Segment*> listed;
  for (const auto& file : files) {
    auto* segment = index_.find(file);
    if (segment == nullptr) {
      auto name = SegmentName::parse(file);
      if (!name) continue;
      segment = &index_.add(*name);
      index_.use(*segment, nowSec());
      lastSequence_ = std::max(lastSequence_, name->sequence);
    }
    listed.insert(segment);
  }
  if (!listed.contains(open_)) open_ = nullptr;
  for (auto next = index_.segments().begin(); next != index_.segments().end();) {
    if (auto& segment = *next++; !listed.contains(&segment)) index_.remove(segment);
  }
}

Segment* SegmentStore::victim() {
  for (auto& segment : index_.segments()) {
    if (&segment != open_) return &segment;
  }
  return nullptr;
}

bool SegmentStore::fits(uint64_t moreBytes) const {
  auto extentsMax = limits_.extents - (moreBytes == 0 ? 0 : limits_.extents / kSegmentsMin);
  return index_.capacity() + moreBytes <= limits_.bytes &&
         spareBytes_ >= static_cast<int64_t>(moreBytes) && index_.extentCount() <= extentsMax;
}

Task<void> SegmentStore::makeRoom() {
  auto listing = co_await disk_.list();
  followListing(listing.names);
  auto needed = bytesToLeaveFree(listing.space.totalBytes);
  if (open_ != nullptr) needed += open_->name.capacity - open_->dataBytes();
  spareBytes_ = static_cast<int64_t>(listing.space.freeBytes) - static_cast<int64_t>(needed);
  if (listing.space.totalBytes == 0) spareBytes_ = INT64_MAX / 2;  // as ramfs, it does not tell
  while (!fits(0)) {
    auto* segment = victim();
    bool isLast = segment == nullptr;
    if (isLast) segment = std::exchange(open_, nullptr);
    if (segment != nullptr) {
      co_await disk_.remove(segment->file);
      // How much another mount has written is not known. The next listing tells.
      spareBytes_ += segment->dataBytes() == 0 ? segment->name.capacity : segment->end;
      evictedBytes_ += segment->dataBytes();
      index_.remove(*segment);
    }
    KJ_REQUIRE(!isLast, "its disk has too little free space");
  }
}

// --- writing ---

Task<void> SegmentStore::openSegment() {
  open_ = nullptr;
  if (auto* earlier = index_.find(std::exchange(unfinished_, ""))) {
    // The rename takes it from a mount that may still be writing to it.
    SegmentName name{earlier->name.sequence, env_.random.next(), earlier->name.capacity};
    auto err = co_await disk_.rename(earlier->file, name.text());
    if (err == Errno::OK) {
      index_.rename(*earlier, name);
      open_ = earlier;
    }
  }
  if (open_ == nullptr) {
    SegmentName name{++lastSequence_, env_.random.next(), segmentBytes_};
    co_await disk_.create(name.text());
    open_ = &index_.add(name);
  }
  index_.use(*open_, nowSec());
  auto failure = co_await attempt(kj::Promise<void>(makeRoom()));
  KJ_IF_MAYBE(e, failure) {
    open_ = nullptr;
    kj::throwFatalException(kj::mv(*e));
  }
}

bool SegmentStore::admits(Fetched& fetched) {
  auto* oldest = victim();
  fetched.isForced = fetched.isForced || oldest == nullptr || fits(segmentBytes_) ||
                     admission_.admits(fetched.range, *oldest, index_.now(), nowSec());
  if (!fetched.isForced) refusedBytes_ += fetched.range.bytes;
  return fetched.isForced;
}

SegmentStore::Batch SegmentStore::fillBatch(std::deque<Fetched>& queue) {
  Batch batch;
  for (auto start = open_->end;
       !queue.empty() && hasRoom(*open_) && open_->end - start < kBatchBytesMax;) {
    auto& next = queue.front();
    if (!admits(next)) {
      queue.pop_front();
      continue;
    }
    auto position = open_->end;
    if (next.range.bytes >= kSharedBytesMin)
      position = (position + kUnitBytes - 1) / kUnitBytes * kUnitBytes;
    auto room = (open_->name.capacity - position) / kUnitBytes * kUnitBytes;
    auto bytes = std::min(next.range.bytes, room);
    batch.records.push_back({{next.range.block, next.range.offset, bytes}, position});
    open_->end = position + bytes;
    ++open_->records;
    if (bytes == next.range.bytes) {
      batch.writes.push_back({position, kj::mv(next.data)});
      queue.pop_front();
    } else {
      batch.writes.push_back({position, shareOrCopy(next.data.slice(0, bytes))});
      next.data = shareOrCopy(next.data.slice(bytes, next.data.size()));
      next.range = {next.range.block, next.range.offset + bytes, next.range.bytes - bytes};
    }
  }
  return batch;
}

CacheDisk::Write SegmentStore::encode(uint32_t first, const std::vector<Record>& records) const {
  auto bytes = kj::heapArray<kj::byte>(records.size() * kRecordBytes);
  for (size_t i = 0; i < records.size(); ++i)
    records[i].encode(cluster_, bytes.slice(i * kRecordBytes, bytes.size()));
  return {first * kRecordBytes, kj::mv(bytes)};
}

Task<void> SegmentStore::writeSome(std::deque<Fetched>& queue) {
  while (!queue.empty() && !admits(queue.front())) queue.pop_front();
  if (queue.empty()) co_return;
  if (open_ == nullptr || !hasRoom(*open_)) co_await openSegment();
  KJ_REQUIRE(open_ != nullptr, "another program removes its files");
  auto* segment = open_;
  auto first = segment->records;
  auto batch = fillBatch(queue);
  batch.writes.push_back(encode(first, batch.records));
  index_.use(*segment, nowSec());
  segment->savedSec = segment->usedSec;
  batch.writes.push_back(encode(0, {{{}, 0, segment->usedSec}}));
  auto err = co_await disk_.write(segment->file, kj::mv(batch.writes));
  if (err != Errno::OK) {
    open_ = nullptr;
    for (auto& record : batch.records) refusedBytes_ += record.range.bytes;
    KJ_REQUIRE(err == Errno::NO_ENT, "it cannot be written", strerror(toHost(err)));
    co_return;
  }
  for (auto& record : batch.records) index_.insert(record.range, *segment, record.position);
}

Task<void> SegmentStore::saveUseTimes() {
  std::vector<Segment*> due;
  for (auto& segment : index_.segments()) {
    if (segment.savedSec != 0 && segment.usedSec >= segment.savedSec + kUseTimeStepSec)
      due.push_back(&segment);
  }
  for (auto* segment : due) {
    segment->savedSec = segment->usedSec;
    std::vector<CacheDisk::Write> writes;
    writes.push_back(encode(0, {{{}, 0, segment->usedSec}}));
    (void)co_await disk_.write(segment->file, kj::mv(writes));  // it would only be evicted sooner
  }
}

}  // namespace dfs::disk_cache
