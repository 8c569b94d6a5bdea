#include "fuse-client/meta/accesses.h"

#include "common/base/limits.h"
#include "common/posix/file_time.h"

#include <utility>

namespace dfs {
namespace {

constexpr uint64_t kBatchMs = 500;
constexpr uint64_t kShownMs = 100;
constexpr int64_t kOldSec = 24 * 3600;

}  // namespace

Accesses::Accesses(Clock& clock, AccessTimes rule, bool ofDirectories)
    : clock_(clock), rule_(rule), ofDirectories_(ofDirectories) {}

void Accesses::addPending(Attr& attr) {
  auto found = reads_.find(attr.ino);
  if (found == reads_.end()) return;
  auto& read = found->second;
  if (pending(attr.ino)) {
    if (attr.ctime > read.at && !read.isLeased) return;
    read.ctime = attr.ctime;
  }
  if (attr.ctime != read.ctime) return;
  if (read.at == attr.ctime) read.at = laterThan(attr.ctime, read.at);  // as the name server does
  // Another mount may have read it later. A time in the future was set by a program.
  if (attr.atime > read.at && attr.atime <= clock_.wallTime()) read.at = attr.atime;
  attr.atime = read.at;
}

void Accesses::show(Attr& attr) {
  addPending(attr);
  if (!pending(attr.ino)) return;
  auto& read = reads_.at(attr.ino);
  if (read.isLeased) return;
  read.isShown = true;
  anyShown_ |= untold_.contains(attr.ino);
}

bool Accesses::isShown(InodeId ino) const {
  return pending(ino) && reads_.at(ino).isShown;
}

void Accesses::leaseGranted(InodeId ino, Time ctime) {
  if (!pending(ino)) return;
  auto& read = reads_.at(ino);
  read.isLeased |= ctime <= read.at;
}

void Accesses::leasesLost() {
  for (auto& [ino, read] : reads_) read.isLeased = false;
}

void Accesses::willBeSet(InodeId ino) {
  if (!pending(ino)) reads_.erase(ino);
}

void Accesses::forget(InodeId ino) {
  due_.erase(ino);
  if (pending(ino)) {
    reads_.at(ino).isForgotten = true;
  } else {
    reads_.erase(ino);
  }
}

void Accesses::seen(Attr attr) {
  if (rule_ == AccessTimes::NEVER) return;
  if (pending(attr.ino)) {
    reads_.at(attr.ino).isForgotten = false;
    addPending(attr);
  }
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
  if (!pending(ino)) reads_.erase(ino);
  auto& read = reads_[ino];
  read.at = kj::max(read.at, at);
  read.ctime = found->second;
  read.isLeased |= KJ_ASSERT_NONNULL(listener_).isExclusive(ino);
  if (rule_ != AccessTimes::STRICT) due_.erase(found);
  enqueue(ino);
}

void Accesses::enqueue(InodeId ino) {
  if (untold_.insert(ino).second) order_.push_back(ino);
  if (!std::exchange(running_, true)) tasks_.add(tellAll());
}

Task<void> Accesses::tellAll() {
  KJ_DEFER(running_ = false; untold_.clear(); order_.clear(); told_.wake());
  while (!untold_.empty()) {
    co_await gather();
    if (!untold_.empty()) co_await tellSome();
  }
}

Task<void> Accesses::gather() {
  for (uint64_t waitedMs = 0; waitedMs < kBatchMs; waitedMs += kShownMs) {
    if (asked_ > 0 || untold_.size() >= kAccessesPerCommandMax) break;
    auto together = clock_.timer().afterDelay(kShownMs * kj::MILLISECONDS);
    co_await together.exclusiveJoin(wanted_.next());
    if (anyShown_) break;
  }
}

Task<void> Accesses::tellSome() {
  KJ_DEFER(finishTelling());
  std::vector<Access> some;
  while (!order_.empty() && some.size() < kAccessesPerCommandMax) {
    auto ino = order_.front();
    auto& read = reads_.at(ino);
    some.push_back({ino, read.at, read.isLeased});
    telling_.insert(ino);
    untold_.erase(ino);
    order_.pop_front();
  }
  anyShown_ = anyShown_ && !untold_.empty();
  auto& listener = KJ_ASSERT_NONNULL(listener_);
  co_await listener.accessesDue(kj::mv(some));
}

void Accesses::finishTelling() {
  for (auto ino : std::exchange(telling_, {})) dropIfForgotten(ino);
  ++rounds_;
  told_.wake();
}

void Accesses::dropIfForgotten(InodeId ino) {
  if (!pending(ino) && reads_.at(ino).isForgotten) reads_.erase(ino);
}

bool Accesses::mayCarry(InodeId ino) const {
  return untold_.contains(ino) && !telling_.contains(ino) && !carried_.contains(ino) &&
         reads_.at(ino).isLeased;
}

Accesses::Carried::Carried(Accesses& owner, InodeId ino)
    : owner_(owner), ino_(ino), at_(owner.reads_.at(ino).at) {
  owner.untold_.erase(ino);
  std::erase(owner.order_, ino);
  owner.carried_.insert(ino);
}

Accesses::Carried::~Carried() noexcept(false) {
  owner_.carried_.erase(ino_);
  if (!isCommitted_) owner_.enqueue(ino_);
  owner_.dropIfForgotten(ino_);
  owner_.told_.wake();
}

bool Accesses::pending(kj::Maybe<InodeId> ino) const {
  KJ_IF_MAYBE(one, ino)
    return untold_.contains(*one) || telling_.contains(*one) || carried_.contains(*one);
  return !untold_.empty() || !telling_.empty() || !carried_.empty();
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
