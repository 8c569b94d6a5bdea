#include "nameserver/raft/store_committer.h"

#include <kj/debug.h>

namespace dfs {
namespace {

constexpr uint64_t kSpaceFreshMs = 100;
constexpr size_t kSmallerWhenLow = 16;
constexpr size_t kLargerInResync = 16;  // a quarter of the disk at most

}  // namespace

StoreCommitter::StoreCommitter(Env& env, Kv& kv, RaftLog& log, LogRetention& retention,
                               Options options, uint64_t durableIndex)
    : env_(env),
      kv_(kv),
      log_(log),
      retention_(retention),
      options_(options),
      applied_(durableIndex),
      durable_(durableIndex) {}

void StoreCommitter::applied(uint64_t index) {
  applied_ = index;
  // On a nearly full disk commits are small, so that their pages still fit.
  auto threshold = belowReserve_ ? options_.commitBytes / kSmallerWhenLow : options_.commitBytes;
  if (!diskFull_ && kv_.uncommittedBytes() >= threshold) startCommit();
}

Task<void> StoreCommitter::tick() {
  co_await env_.clock.sleep(options_.commitMs);
  if (!lowOnSpace()) co_await log_.ballast().hold();
  if (!committing_) co_await flush();
}

kj::Promise<void> StoreCommitter::flush() {
  if (durable_ == applied_) return kj::READY_NOW;
  startCommit();
  return idle();
}

Task<void> StoreCommitter::makeLogRoom(uint32_t spareSegments) {
  co_await log_.makeRoom();
  if (log_.hasRoom(options_.entryBytesMax, spareSegments)) co_return;
  // A running commit may have begun too early to free a segment; then another follows.
  if (committing_) co_await idle();
  if (log_.hasRoom(options_.entryBytesMax, spareSegments)) co_return;
  startCommit();
  co_await idle();
}

kj::Promise<void> StoreCommitter::nextCompaction() {
  auto pair = kj::newPromiseAndFulfiller<void>();
  compacted_ = kj::mv(pair.fulfiller);
  return kj::mv(pair.promise);
}

bool StoreCommitter::lowOnSpace() {
  uint64_t now = env_.clock.bootMs();
  if (measuredMs_ == 0 || now >= measuredMs_ + kSpaceFreshMs) {
    measuredMs_ = now;
    auto space = env_.disk.space();
    KJ_REQUIRE(space.ok(), "cannot ask for the free space", nameOf(space.err()));
    freeBytes_ = space->freeBytes;
    bool low = space->freeBytes < options_.reserveBytes;
    if (low != belowReserve_) {
      KJ_LOG(WARNING, "free space is below the reserve, or back above it", low, space->freeBytes);
    }
    belowReserve_ = low;
  }
  return belowReserve_ || diskFull_;
}

void StoreCommitter::startCommit() {
  if (committing_) return;
  auto reported = kj::Promise<void>(commit()).catch_([this](kj::Exception&& e) {
    KJ_IF_MAYBE(waiter, compacted_) (*waiter)->reject(kj::cp(e));
    kj::throwFatalException(kj::mv(e));
  });
  commit_ = reported.fork();
}

Task<void> StoreCommitter::commit() {
  committing_ = true;
  // If the store were ahead of the log after a power cut, the log would look damaged.
  awaitsLogSync_ = true;
  co_await log_.settled();
  // No error of its own, which might be reported in place of the cause.
  if (abandoned_) co_await kj::Promise<void>(kj::NEVER_DONE);
  uint64_t index = applied_;
  KJ_ASSERT(index <= log_.syncedIndex(), "an entry was applied that a power cut could take", index);
  auto committed = kv_.commit();
  awaitsLogSync_ = false;
  auto err = co_await kj::mv(committed);
  if (err == Errno::NO_SPACE) {
    co_await log_.ballast().drop();
    err = co_await kv_.retryCommit();
  }
  if ((err == Errno::NO_SPACE) != diskFull_) {
    diskFull_ = !diskFull_;
    KJ_LOG(WARNING,
           "the disk is too full for a commit, which the log makes up for, or has room again",
           diskFull_);
  }
  if (err == Errno::OK) {
    durable_ = kj::max(durable_, index);
    co_await compactLog();
    KJ_IF_MAYBE(waiter, compacted_) (*waiter)->fulfill();
  }
  committing_ = false;
}

Task<void> StoreCommitter::compactLog() {
  bool canRetain = !belowReserve_ && log_.hasRoom(options_.entryBytesMax, 1);
  auto retained = options_.retainBytes * (retention_.anyResyncs() ? kLargerInResync : 1);
  return log_.cut(durable_, retention_.keepFrom(env_.clock.bootMs()), canRetain ? retained : 0);
}

}  // namespace dfs
