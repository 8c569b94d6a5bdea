#include "storaged/block/checkpointer.h"

namespace dfs::block {
namespace {

constexpr uint64_t kLookEveryMs = 500;
constexpr uint64_t kCheckpointEveryMs = 30'000;  // while there is something to do
constexpr uint64_t kFreeEveryMs = 10'000;        // while any space waits for one
constexpr uint64_t kFreeSoonBytes = 1 << 20;

}  // namespace

Task<void> Checkpointer::run() {
  auto& clock = parts_.env.clock;
  for (auto lastMs = clock.bootMs(); !closing_ && !parts_.health.failed();) {
    if (parts_.allocator.droppedBytes() >= kFreeSoonBytes) parts_.checkpoint.soon();
    bool hasWork =
        parts_.index.isDirty() || parts_.allocator.hasDropped() || parts_.sumSlots.hasDeferred();
    auto periodMs = parts_.allocator.hasDropped() ? kFreeEveryMs : kCheckpointEveryMs;
    if (parts_.checkpoint.isDue() || (hasWork && clock.bootMs() >= lastMs + periodMs)) {
      auto err = co_await checkpoint();
      progressed_.wake();
      lastMs = clock.bootMs();
      if (err == Errno::NO_SPACE) co_await waitForRoom();
    } else {
      auto later = clock.sleep(kLookEveryMs);
      co_await later.exclusiveJoin(parts_.checkpoint.nextUrgent());
    }
  }
  progressed_.wake();
}

Task<void> Checkpointer::awaitNeededSpace() {
  if (parts_.room.canSpare(0)) co_return;
  auto wanted = begun_;
  if (parts_.allocator.hasDropped()) {
    ++wanted;
    parts_.checkpoint.now();
  }
  while (completed_ < wanted && !closing_ && !parts_.health.failed()) co_await progressed_.next();
}

Task<void> Checkpointer::waitForRoom() {
  if (parts_.room.space().isOutOfInodes) {
    KJ_LOG(WARNING, "the file system is out of inodes: delete some other files on this disk");
  } else if (parts_.room.isIndexDiskFull()) {
    KJ_LOG(WARNING, "no room for the block index: free some space on the disk that has `index`");
  } else {
    KJ_LOG(WARNING, "no room for the block index or its log: free some space on this disk");
  }
  co_await parts_.ballast.drop();
  co_await parts_.env.clock.timer().afterDelay(1 * kj::SECONDS);
}

Task<Errno> Checkpointer::prepareLog() {
  auto err = co_await parts_.log.prepare(parts_.log.number() + 1);
  if (err == Errno::NO_SPACE) {
    co_await parts_.ballast.drop();
    err = co_await parts_.log.prepare(parts_.log.number() + 1);
  }
  // While there are inodes. A checkpoint takes fewer slots for sums than half a file has.
  auto sumsAhead = parts_.pool.ends()[kSumsKind] + kSegmentBytes / kSlotBytes[kSumsKind] / 2;
  if (parts_.index.hasTree() || beginsConversion_)
    (void)co_await parts_.segments.allocate(sumsAhead, {});
  // Most of what the pause has to do.
  co_await parts_.index.prepareCommit();
  if (err == Errno::OK) err = co_await parts_.segments.sync();
  if (err == Errno::OK) err = co_await journal_.sync();
  co_return parts_.health.check(err, "preparing a checkpoint");
}

void Checkpointer::recordSpace() {
  for (auto slot : parts_.index.takeAbandonedSlots())
    parts_.allocator.drop(BlockId(), Layout{{{slot, {}}}});
  parts_.index.space.unsettled = parts_.allocator.unsettled();
  if (parts_.segments.takeFailedPunch()) parts_.index.space.sweepsDue = SpaceState::kSweeps;
}

Meta Checkpointer::metaAfter(uint64_t oldLog) const {
  return {parts_.log.number(), journal_.sequence(), kIntentLogFormat, oldLog, parts_.log.salt()};
}

Task<void> Checkpointer::awaitNext() {
  auto wanted = begun_ + 1;
  parts_.checkpoint.now();
  while (completed_ < wanted && !closing_ && !parts_.health.failed()) co_await progressed_.next();
}

Task<void> Checkpointer::beginConversion() {
  beginsConversion_ = true;
  return awaitNext();
}

Task<Errno> Checkpointer::checkpoint() {
  auto turn = co_await turn_.alone();
  auto err = unfinished_;
  if (err == Errno::OK) err = co_await prepareLog();
  if (err == Errno::OK) err = co_await journal_.pause();
  if (err != Errno::OK) co_return err;
  co_await parts_.index.prepareCommitInPause();

  auto& log = parts_.log;
  auto oldLog = log.number();
  log.use(log.salt());
  parts_.checkpoint.reset();
  if (parts_.index.hasTree()) recordSpace();
  parts_.writeBack.beginCheckpoint();
  parts_.allocator.beginCheckpoint();
  ++begun_;
  auto committed = parts_.index.commit(metaAfter(oldLog));
  if (std::exchange(beginsConversion_, false)) parts_.index.beginConversion();
  journal_.resume();

  unfinished_ = Errno::IO;  // if it throws
  err = co_await complete(kj::mv(committed), oldLog);
  unfinished_ = parts_.health.check(err, "completing a checkpoint");
  ++completed_;
  co_return unfinished_;
}

Task<Errno> Checkpointer::complete(kj::Promise<Errno> committed, uint64_t oldLog) {
  auto err = co_await kj::mv(committed);
  while (err == Errno::NO_SPACE && !closing_) {
    co_await waitForRoom();
    // Without what came since: it may name bytes that are not on the disk yet.
    err = co_await parts_.kv.retryCommit();
  }
  if (err != Errno::OK) co_return err;
  while (parts_.writeBack.hasDue()) {
    err = co_await parts_.writeBack.writeSome();
    if (err != Errno::OK && (err != Errno::NO_SPACE || closing_)) co_return err;
    if (err == Errno::NO_SPACE) co_await waitForRoom();
    journal_.resume();
  }
  err = co_await parts_.log.retire(oldLog);
  if (err == Errno::OK) err = co_await parts_.allocator.reclaim();
  if (err != Errno::OK) co_return parts_.health.fail(err, "freeing space");
  co_await parts_.ballast.hold();
  co_return Errno::OK;
}

Task<Errno> Checkpointer::close() {
  closing_ = true;
  journal_.stop();
  beginsConversion_ = false;
  auto err = co_await checkpoint();
  if (err != Errno::OK || !parts_.index.hasTree()) co_return err;
  // This commit records the slots that the checkpoint has freed, so the next start has no work.
  parts_.index.space.isClosed = true;
  recordSpace();
  co_return co_await parts_.index.commit(metaAfter(parts_.log.number()));
}

}  // namespace dfs::block
