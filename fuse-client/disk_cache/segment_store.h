#pragma once
// Changes the files of a disk cache: loads their records, appends to one segment, and evicts whole
// ones.
//
// Thread: the loop's. Owner: DiskCache, which runs one of the coroutines at a time. They throw with
// a message for the user if the disk fails.
// Invariant: after a segment is created, the directory is listed and trimmed to the size limit, and
// only then is the segment written. So mounts that share the directory stay within the limit
// together, without a lock.

#include "common/async/task.h"
#include "fuse-client/disk_cache/admission_policy.h"

#include <deque>

namespace dfs::disk_cache {

struct Limits {
  uint64_t bytes;  // on the disk
  size_t extents;  // in memory
};

struct Fetched {
  BlockRange range;
  kj::Array<kj::byte> data;
  bool isForced;  // The range bypasses the AdmissionPolicy.
};

class SegmentStore {
 public:
  SegmentStore(Env& env, CacheDisk& disk, CacheIndex& index, Limits limits);
  KJ_DISALLOW_COPY(SegmentStore);

  Task<void> load(Uuid cluster);  // Call this first. It may be repeated after a failure.
  Task<void> writeSome(std::deque<Fetched>& queue);  // Takes ranges from the front of the queue.
  Task<void> makeRoom();
  // Evicts segments until the cache fits its limits. Other programs may have filled the disk, and
  // other mounts the directory.

  Task<void> saveUseTimes();

  AdmissionPolicy& admission() { return admission_; }
  uint64_t refusedBytes() const { return refusedBytes_; }
  uint64_t evictedBytes() const { return evictedBytes_; }
  uint32_t nowSec() const { return static_cast<uint32_t>(env_.clock.wallTime().sec); }

 private:
  struct Batch {
    std::vector<CacheDisk::Write> writes;
    std::vector<Record> records;
  };

  Task<void> loadRecords(std::vector<Segment*> segments);
  void takeRecords(Segment& segment, Bytes records);
  void followListing(const std::vector<std::string>& files);
  Task<void> openSegment();
  bool admits(Fetched& fetched);
  Batch fillBatch(std::deque<Fetched>& queue);
  CacheDisk::Write encode(uint32_t first, const std::vector<Record>& records) const;
  Segment* victim();
  bool fits(uint64_t moreBytes) const;

  Env& env_;
  CacheDisk& disk_;
  CacheIndex& index_;
  const Limits limits_;
  const uint32_t segmentBytes_;
  AdmissionPolicy admission_;
  Uuid cluster_;
  Segment* open_ = nullptr;
  std::string unfinished_;  // an earlier mount's last segment, which this one may continue
  uint64_t lastSequence_ = 0;
  int64_t spareBytes_ = 0;  // The disk's free space beyond its reserve, once open_ is full.
  uint64_t refusedBytes_ = 0, evictedBytes_ = 0;
};

}  // namespace dfs::disk_cache
