#include "fuse-client/disk_cache/disk_cache.h"

#include "common/async/detached.h"
#include "common/base/shared_bytes.h"
#include "common/text/sentence.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kBytesPerExtent = 100;  // of memory
constexpr uint64_t kGatherMs = 20, kGatherBytes = 1 << 20;
constexpr uint64_t kUpkeepMs = 10'000;
constexpr uint64_t kRetryMs = 2'000;
constexpr uint64_t kWarmMs = 10'000;  // after a read began, so its prefetches count too
constexpr uint64_t kSlowPauseFactor = 10, kSlowPauseMsMax = 60'000;

uint64_t queueCost(size_t bytes) {
  return bytes + sizeof(disk_cache::Fetched);
}

}  // namespace

DiskCache::DiskCache(Env& env, Session& session, CacheDisk& disk, uint64_t bytesMax,
                     uint64_t memoryBytes)
    : env_(env),
      session_(session),
      disk_(disk),
      bytesMax_(bytesMax),
      queuedBytesMax_(std::max<uint64_t>(memoryBytes / 8, 4 * kGatherBytes)),
      store_(env, disk, index_, {bytesMax, memoryBytes / 4 / kBytesPerExtent}) {}

kj::Promise<void> DiskCache::after(uint64_t ms) {
  return env_.clock.sleep(ms);
}

// --- reading ---

bool DiskCache::isSlow() const {
  auto nowMs = env_.clock.bootMs();
  return nowMs < slowUntilMs_ ||
         (!readsBeganMs_.empty() && *readsBeganMs_.begin() + kReadPatienceMs <= nowMs);
}

CacheDisk::Read DiskCache::locate(BlockRange range) {
  return isSlow() ? CacheDisk::Read() : index_.locate(range, store_.nowSec());
}

kj::Promise<std::vector<CacheDisk::Contents>> DiskCache::read(std::vector<CacheDisk::Read> reads) {
  using All = std::vector<CacheDisk::Contents>;
  return detached<All>(tasks_, readTimed(kj::mv(reads)))
      .catch_([](kj::Exception&&) { return All(); })
      .exclusiveJoin(after(kReadPatienceMs).then([this]() {
        slowUntilMs_ = std::max(slowUntilMs_, env_.clock.bootMs() + kReadPatienceMs);
        return All();
      }));
}

Task<std::vector<CacheDisk::Contents>> DiskCache::readTimed(std::vector<CacheDisk::Read> reads) {
  auto began = readsBeganMs_.insert(env_.clock.bootMs());
  KJ_DEFER(readsBeganMs_.erase(began));
  auto contents = co_await disk_.read(kj::mv(reads));
  auto nowMs = env_.clock.bootMs();
  if (auto tookMs = nowMs - *began; tookMs >= kReadPatienceMs)
    slowUntilMs_ = nowMs + std::min(tookMs * kSlowPauseFactor, kSlowPauseMsMax);
  co_return kj::mv(contents);
}

void DiskCache::noteHit(uint64_t bytes) {
  hitBytes_ += bytes;
  store_.admission().noteHit(bytes);
}

void DiskCache::noteBypass(uint64_t bytes) {
  missBytes_ += bytes;
  droppedBytes_ += bytes;
}

// --- writing ---

void DiskCache::insert(BlockId block, uint32_t offset, Bytes data, bool replaces) {
  missBytes_ += data.size();
  auto skipped = (kUnitBytes - offset % kUnitBytes) % kUnitBytes;
  if (data.size() <= skipped) return;
  data = data.slice(skipped, data.size());
  if (!trouble_.empty() || isSlow() || queuedBytes_ + queueCost(data.size()) > queuedBytesMax_) {
    droppedBytes_ += data.size();
    return;
  }
  queue_.push_back({{block, offset + skipped, static_cast<uint32_t>(data.size())},
                    shareOrCopy(data),
                    replaces || env_.clock.bootMs() < warmUntilMs_});
  queuedBytes_ += queueCost(data.size());
  queued_.wake();
  if (queuedBytes_ >= kGatherBytes) batchFull_.wake();
}

void DiskCache::recountQueue() {
  queuedBytes_ = 0;
  for (auto& fetched : queue_) queuedBytes_ += queueCost(fetched.data.size());
  written_.wake();
}

Task<void> DiskCache::warm() {
  // The rest of the queue is for the reads in flight.
  for (auto untilMs = env_.clock.bootMs() + kWritePatienceMs;
       queuedBytes_ > queuedBytesMax_ / 4 && env_.clock.bootMs() < untilMs;)
    co_await written_.next().exclusiveJoin(after(kWritePatienceMs));
  warmUntilMs_ = env_.clock.bootMs() + kWarmMs;
}

Task<void> DiskCache::flush() {
  if (!isLoaded_ || !trouble_.empty() || isSlow()) co_return;
  isFlushing_ = true;
  queued_.wake();
  co_await flushed_.next().exclusiveJoin(after(kWritePatienceMs));
}

Task<void> DiskCache::run() {
  co_await session_.ready();
  tasks_.add(after(kLoadPatienceMs).then([this]() {
    isLoading_ = false;
    loaded_.wake();
  }));
  for (;;) {
    auto failure = co_await attempt(kj::Promise<void>(serve()));
    auto why = sentenceOf(KJ_ASSERT_NONNULL(failure));
    if (std::exchange(trouble_, why) != why)
      KJ_LOG(WARNING, "the disk cache takes nothing for now", why.c_str());
    for (auto& fetched : std::exchange(queue_, {})) droppedBytes_ += fetched.data.size();
    recountQueue();
    flushed_.wake();
    co_await after(kRetryMs);
  }
}

Task<void> DiskCache::load() {
  KJ_DEFER(isLoading_ = false; loaded_.wake());
  co_await store_.load(session_.cluster());
  isLoaded_ = true;
}

Task<void> DiskCache::serve() {
  // Ends only by an exception.
  if (!isLoaded_) co_await load();
  for (uint64_t upkeepMs = 0;;) {
    if (env_.clock.bootMs() >= upkeepMs || (isFlushing_ && queue_.empty())) {
      co_await store_.makeRoom();
      co_await store_.saveUseTimes();
      trouble_.clear();
      upkeepMs = env_.clock.bootMs() + kUpkeepMs;
      if (queue_.empty() && std::exchange(isFlushing_, false)) flushed_.wake();
    }
    if (queue_.empty()) {
      co_await queued_.next().exclusiveJoin(after(kUpkeepMs));
      continue;
    }
    if (queuedBytes_ < kGatherBytes) co_await batchFull_.next().exclusiveJoin(after(kGatherMs));
    co_await store_.writeSome(queue_);
    recountQueue();
  }
}

status::ClientCache DiskCache::statistics() {
  status::ClientCache cache;
  for (auto& segment : index_.segments()) cache.bytes += segment.dataBytes();
  cache.bytesMax = bytesMax_;
  cache.hitBytes = hitBytes_;
  cache.missBytes = missBytes_;
  cache.queuedBytes = queuedBytes_;
  cache.skippedBytes = droppedBytes_ + store_.refusedBytes();
  cache.evictedBytes = store_.evictedBytes();
  cache.trouble = trouble_.empty() && isSlow() ? "its disk is too slow" : trouble_;
  return cache;
}

}  // namespace dfs
