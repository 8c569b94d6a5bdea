#include "fuse-client/file/cached_pages.h"

#include <unistd.h>

#include <algorithm>

namespace dfs {

uint64_t kernelPageBytes() {
  static const auto bytes = static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  return bytes;
}

uint64_t pageStart(uint64_t offset) {
  return offset / kernelPageBytes() * kernelPageBytes();
}

uint64_t pageEnd(uint64_t end) {
  return pageStart(end + kernelPageBytes() - 1);
}

bool CachedPages::differFrom(const DataVersion& version) const {
  bool mayExist = state_.present || io_->any(Which::CACHED_READS);
  return state_.stale || (mayExist && state_.version != version);
}

void CachedPages::filledTo(uint64_t end) {
  state_.present = true;
  state_.end = std::max(state_.end, end);
  for (auto* watch : watches_) watch->end_ = std::max(watch->end_, end);
}

void CachedPages::fetching(const DataVersion& version) {
  if (state_.version != version && state_.present) {
    markStale();
  } else if (state_.version != version) {
    relabel(version);
    io_->restartReads();  // those that wait for a block list may get an older one
  }
  state_.present = true;
}

void CachedPages::stored(uint64_t offset, uint64_t end) {
  if (offset != pageStart(offset)) return;
  filledTo(pageEnd(end));
  markStale();  // its version is not known
}

void CachedPages::read(uint64_t offset, uint64_t bytes, uint64_t dataEnd, int32_t tid) {
  constexpr size_t kReadsMax = 16;
  auto end = offset + bytes;
  state_.wereRead = true;
  filledTo(pageEnd(end));
  if (dataEnd < end) {
    for (auto* watch : watches_) watch->paddedFrom_ = std::min(watch->paddedFrom_, dataEnd);
  }
  if (reads_.size() < kReadsMax) {
    reads_.push_back({offset, end, tid});
  } else {
    auto& last = reads_.back();
    last = {std::min(last.from, offset), std::max(last.end, end), last.tid == tid ? tid : 0};
  }
}

bool CachedPages::written(uint64_t offset, uint64_t bytes, int32_t tid) {
  // A page that is written in part holds data only if it did before.
  auto end = offset + bytes;
  filledTo(pageEnd(offset) < pageStart(end) ? pageStart(end) : 0);
  bool raced = std::ranges::any_of(reads_, [&](const Read& read) {
    return read.from < end && offset < read.end && (tid == 0 || read.tid != tid);
  });
  reads_.clear();
  return raced;
}

kj::Promise<void> CachedPages::invalidateAll() {
  io_->restartReads();
  state_.present = state_.present && io_->any(Which::WRITES);
  state_.stale = false;
  if (side_.caches == nullptr) return kj::READY_NOW;
  auto most = kj::newPromiseAndFulfiller<void>();
  side_.tasks.add(invalidateInTurn(kj::mv(most.fulfiller)));
  return kj::mv(most.promise);
}

Task<void> CachedPages::invalidateInTurn(kj::Own<kj::PromiseFulfiller<void>> mostAreGone) {
  auto self = kj::addRef(*this);
  ++invalidations_;
  KJ_DEFER(if (--invalidations_ == 0) invalidated_.wake());
  auto turn = co_await turn_.alone();
  Watch watch(*this);
  auto writes = io_->ranges(Which::UNANSWERED);
  auto answered = io_->writesAnswered();
  co_await invalidateExcept(0, PendingIo::kNoEnd, writes);
  mostAreGone->fulfill();
  turn = nullptr;
  co_await kj::mv(answered);
  for (auto [from, end] : writes) co_await invalidateExcept(pageStart(from), pageEnd(end), {});
  state_.end = std::min(state_.end, watch.end_);
}

Task<void> CachedPages::invalidated() {
  auto self = kj::addRef(*this);
  while (invalidating()) co_await invalidated_.next();
}

Task<void> CachedPages::invalidate(uint64_t from, uint64_t end, uint64_t lockedFrom) {
  auto self = kj::addRef(*this);
  from = pageStart(from);
  end = pageEnd(std::min(end, state_.end));
  if (from >= end) co_return;
  Watch watch(*this);
  bool reachesEnd = end >= state_.end;
  auto middle = std::clamp(pageStart(lockedFrom), from, end);
  co_await invalidateExcept(from, middle, {});
  if (middle < end) {
    auto& caches = KJ_ASSERT_NONNULL(side_.caches);
    co_await caches.dropUnlockedPages(ino_, middle, end - middle);
  }
  if (reachesEnd && end - middle <= kernelPageBytes())
    state_.end = std::min(state_.end, std::max(from, watch.end_));
}

Task<void> CachedPages::invalidateExcept(uint64_t from, uint64_t end, PendingIo::Ranges skipped) {
  for (auto read : io_->ranges(Which::CACHED_READS)) skipped.push_back(read);
  std::sort(skipped.begin(), skipped.end());
  auto& kernel = KJ_ASSERT_NONNULL(side_.caches);
  for (auto [skipFrom, skipEnd] : skipped) {
    auto gapEnd = std::min(pageStart(skipFrom), end);
    if (from < gapEnd) co_await kernel.dropPages(ino_, from, gapEnd - from);
    from = std::max(from, pageEnd(skipEnd));
  }
  auto bytes = end == PendingIo::kNoEnd ? 0 : end - from;
  if (from < end) co_await kernel.dropPages(ino_, from, bytes);
}

void CachedPages::Summary::save(InodeId ino, schema::ClientState::Pages::Builder to) const {
  to.setIno(ino.value);
  toWire(version, to.initVersion());
  to.setEnd(end);
  to.setPresent(present);
  to.setStale(stale);
  to.setWereRead(wereRead);
}

CachedPages::Summary fromWire(schema::ClientState::Pages::Reader from) {
  return {fromWire(from.getVersion()), from.getEnd(), from.getPresent(), from.getStale(),
          from.getWereRead()};
}

}  // namespace dfs
