#include "fuse-client/meta/accesses.h"

#include "common/base/limits.h"
#include "common/posix/file_time.h"

#include <utility>

namespace dfs {
namespace {

constexpr uint64_t kBatchMs = 500;
constexpr int64_t kOldSec = 24 * 3600;

}  // namespace

Accesses::Accesses(Clock& clock, AccessTimes rule, bool ofDirectories)
    : clock_(clock), rule_(rule), ofDirectories_(ofDirectories) {}

void Accesses::addPending(Attr& attr) const {
  for (auto* pending : {&telling_, &untold_}) {
    auto found = pending->find(attr.ino);
    if (found == pending->end()) continue;
    auto at = found->second;
    attr.atime = at < attr.ctime ? at : laterThan(attr.ctime, at);
  }
}

void Accesses::seen(Attr attr) {
  if (rule_ == AccessTimes::NEVER) return;
  addPending(attr);
  if (attr.kind == schema::Kind::DIRECTORY && !ofDirectories_) return;
  bool due = rule_ == AccessTimes::STRICT || attr.atime <= attr.mtime || attr.atime <= attr.ctime ||
             clock_.wallTime().sec - attr.atime.sec >= kOldSec;
  if (due) {
    due_[attr.ino] = attr.ctime;
  } else {
    due_.erase(attr.ino);
  }
}

void Accesses::accessed(InodeId ino) {
  auto found = due_.find(ino);
  if (found == due_.end()) return;
  // The name server's clock, which stamped that change, may be a little ahead of what is known of it here. What was changed after it
  // was read keeps its time of access.
  auto at = kj::max(clock_.wallTime(), found->second);
  if (untold_.size() >= kAccessesWaitingMax && untold_.count(ino) == 0) return;
  if (rule_ != AccessTimes::STRICT) due_.erase(found);
  if (untold_.count(ino) == 0) order_.push_back(ino);
  untold_[ino] = at;
  if (!std::exchange(running_, true)) tasks_.add(tellAll());
}

Task<void> Accesses::tellAll() {
  KJ_DEFER(running_ = false; untold_.clear(); order_.clear(); told_.wake());
  while (!untold_.empty()) {
    if (asked_ == 0 && untold_.size() < kAccessesPerCommandMax) {
      auto together = clock_.timer().afterDelay(kBatchMs * kj::MILLISECONDS);
      co_await together.exclusiveJoin(wanted_.next());
    }
    co_await tellSome();
  }
}

Task<void> Accesses::tellSome() {
  KJ_DEFER(telling_.clear(); ++rounds_; told_.wake());
  std::vector<Access> some;
  while (!order_.empty() && some.size() < kAccessesPerCommandMax) {
    auto first = untold_.find(order_.front());
    some.push_back({first->first, first->second});
    telling_.insert(*first);
    untold_.erase(first);
    order_.pop_front();
  }
  auto& listener = KJ_ASSERT_NONNULL(listener_);
  co_await listener.accessesDue(kj::mv(some));
}

bool Accesses::pending(kj::Maybe<InodeId> ino) const {
  KJ_IF_MAYBE(one, ino) return untold_.count(*one) != 0 || telling_.count(*one) != 0;
  return !untold_.empty() || !telling_.empty();
}

kj::Promise<void> Accesses::known(InodeId ino) {
  if (!pending(ino)) return kj::READY_NOW;
  return awaitKnown(ino);
}

kj::Promise<void> Accesses::allKnown() {
  return awaitKnown(nullptr);
}

Task<void> Accesses::awaitKnown(kj::Maybe<InodeId> ino) {
  ++asked_;
  KJ_DEFER(--asked_);
  wanted_.wake();
  // What is read meanwhile is not waited for: that may never end.
  auto until = rounds_ + 2 + order_.size() / kAccessesPerCommandMax;
  while (pending(ino) && rounds_ < until) co_await told_.next();
}

}  // namespace dfs
