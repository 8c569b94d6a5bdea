#pragma once
// Caches ranges of blocks on the client's own disk (M15). It promises nothing about the bytes that
// it returns, so CachedReader validates them.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. No failure of the disk reaches a caller, and no caller waits for the disk longer than the
//      timeouts below (the "patience" constants).
//   2. Inserts wait in a bounded queue. What does not fit is not cached.

#include "common/async/background_tasks.h"
#include "common/async/waiting.h"
#include "common/status/mount.h"
#include "fuse-client/disk_cache/segment_store.h"
#include "fuse-client/remote/session.h"

#include <set>

namespace dfs {

class DiskCache {
 public:
  static constexpr uint64_t kLoadPatienceMs = 3'000, kReadPatienceMs = 1'000;
  static constexpr uint64_t kWritePatienceMs = 5'000;  // The timeout of warm() and flush().

  DiskCache(Env& env, Session& session, CacheDisk& disk, uint64_t bytesMax, uint64_t memoryBytes);
  // `memoryBytes` is the mount's memory budget. The index may take a quarter of it, and the queue
  // an eighth.

  KJ_DISALLOW_COPY(DiskCache);

  void start() { tasks_.add(run()); }
  bool isLoading() const { return isLoading_; }
  kj::Promise<void> loaded() { return loaded_.next(); }  // REQUIRES: isLoading()

  CacheDisk::Read locate(BlockRange range);  // REQUIRES: the range begins at a unit boundary.
  kj::Promise<std::vector<CacheDisk::Contents>> read(std::vector<CacheDisk::Read> reads);
  // Returns an empty list if the disk is too slow. locate() then finds nothing for a while.

  void noteHit(uint64_t bytes);
  void noteBypass(uint64_t bytes);
  // Counts a miss of bytes that may be cached, but could not be validated.

  void insert(BlockId block, uint32_t offset, Bytes data, bool replaces);
  // Queues the bytes of a miss for caching. `replaces` means that the cache has an outdated or
  // damaged copy.

  Task<void> warm();
  // Waits for room in the queue. Call it before a read whose bytes must be cached.

  Task<void> flush();  // Writes out the queue. Call it before shutdown.
  status::ClientCache statistics();

 private:
  Task<void> run();
  Task<void> load();
  Task<void> serve();
  Task<std::vector<CacheDisk::Contents>> readTimed(std::vector<CacheDisk::Read> reads);
  bool isSlow() const;
  kj::Promise<void> after(uint64_t ms);
  void recountQueue();

  Env& env_;
  Session& session_;
  CacheDisk& disk_;
  const uint64_t bytesMax_, queuedBytesMax_;
  disk_cache::CacheIndex index_;
  disk_cache::SegmentStore store_;

  bool isLoading_ = true, isLoaded_ = false, isFlushing_ = false;
  std::string trouble_;
  std::deque<disk_cache::Fetched> queue_;
  uint64_t queuedBytes_ = 0;  // This includes the bytes that are being written.
  uint64_t hitBytes_ = 0, missBytes_ = 0, droppedBytes_ = 0;
  uint64_t warmUntilMs_ = 0, slowUntilMs_ = 0;
  std::multiset<uint64_t> readsBeganMs_;
  Signal loaded_, queued_, batchFull_, written_, flushed_;
  BackgroundTasks tasks_{"the disk cache has failed"};
};

}  // namespace dfs
