// RaftReplicator's commits of the store, by size and by time, and the cutting of the log (Y7).

#include "nameserver/raft/raft_replicator.h"

#include <kj/debug.h>

namespace dfs {
namespace {

constexpr size_t kSmallerWhenLow = 16;
constexpr size_t kLargerInResync = 16;  // a quarter of the disk at most

}  // namespace

void RaftReplicator::maybeCommit() {
  // Where room is short a commit is small, so that its pages find some.
  auto most = spaceLow_ ? options_.commitBytes / kSmallerWhenLow : options_.commitBytes;
  if (!diskFull_ && kv_.uncommittedBytes() >= most) startCommit();
}

void RaftReplicator::startCommit() {
  if (committing_) return;
  commit_ = kj::Promise<void>(commitStore()).fork();
  tasks_->add(commit_.addBranch());
}

Task<void> RaftReplicator::commitStore() {
  committing_ = true;
  // What the store keeps the log must have: after a power cut it would look damaged. Entries that come now are synced first.
  commitBegins_ = true;
  co_await log_->settled();
  uint64_t index = applied_;
  KJ_ASSERT(index <= log_->syncedIndex(), "an entry was applied that a power cut could take", index);
  auto committed = kv_.commit();
  commitBegins_ = false;
  auto err = co_await kj::mv(committed);
  if (err == Errno::NO_SPACE) {
    co_await log_->ballast().drop();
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
    bool roomy = !spaceLow_ && log_->hasRoom(options_.entryBytesMax, 1);
    auto retained = options_.retainBytes * (retention_.anyResyncs() ? kLargerInResync : 1);
    auto cut = log_->cut(durable_, keepFrom(), roomy ? retained : 0);
    co_await kj::mv(cut);
    push(Event{Event::CUT});
  }
  committing_ = false;
}

Task<void> RaftReplicator::commitRegularly() {
  while (failure_ == nullptr) {
    co_await env_.clock.timer().afterDelay(options_.commitMs * kj::MILLISECONDS);
    if (!belowReserve()) co_await log_->ballast().hold();
    if (committing_ || durable_ == applied_) continue;
    startCommit();
    co_await commit_.addBranch();
  }
}

kj::Promise<void> RaftReplicator::stop() {
  // What was accepted is answered first; then the store is told, twice if a commit is under way.
  stopping_ = true;
  kj::Promise<void> drained = kj::READY_NOW;
  bool needsNobody = leading() && configuration_.isSoleVoter(self());
  if (needsNobody && (!tail_.empty() || !waiting_.empty())) {
    auto paf = kj::newPromiseAndFulfiller<void>();
    quiet_ = kj::mv(paf.fulfiller);
    drained = kj::mv(paf.promise);
  }
  return drained.then([this]() { return commit_.addBranch(); }).then([this]() -> kj::Promise<void> {
    KJ_IF_MAYBE(e, failure_) return kj::cp(*e);
    if (durable_ == applied_) return kj::READY_NOW;
    startCommit();
    return commit_.addBranch();
  });
}

}  // namespace dfs
