#include "fuse-client/kernel/kernel_timeouts.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kAgainMs = 2;
constexpr uint64_t kKeptMs = 60'000;
constexpr size_t kKeptMax = 100'000;
constexpr uint64_t kNotificationsMax = 256;

}  // namespace

void KernelTimeouts::hasOnly(InodeId ino, uint32_t mode, uint32_t uid, uint32_t gid) {
  auto& told = record(ino.value);
  told = {mode, uid, gid, 1, told.untilMs};
}

KernelTimeouts::Told& KernelTimeouts::record(uint64_t ino) {
  if (told_.size() >= sweepAt_) evictUnused();
  return told_[ino];
}

void KernelTimeouts::evictUnused() {
  // What is forgotten gets no timeout the next time.
  auto keptMs = told_.size() < kKeptMax ? kKeptMs : 0;
  auto isUnused = [keptMs, now = clock_.bootMs()](const Told& told) {
    return kj::max(told.untilMs, told.sinceMs) + keptMs <= now;
  };
  std::vector<InodeId> unused;
  for (auto& [ino, told] : told_) {
    if (isUnused(told)) unused.emplace_back(ino);
  }
  sweepAt_ = kj::max(size_t(1024), told_.size() * 2);
  tasks_.add(inBatches(kj::mv(unused), [this, isUnused](InodeId ino) {
    auto told = told_.find(ino.value);
    if (told == told_.end() || !isUnused(told->second)) return;
    end(ino);
    told_.erase(told);
    sweepAt_ = kj::max(size_t(1024), sweepAt_ - 2);
  }));
}

void KernelTimeouts::forget(InodeId ino) {
  acls_.erase(ino.value);
  if (auto told = told_.find(ino.value); told != told_.end()) told->second.untilMs = 0;
}

void KernelTimeouts::seen(schema::Attr::Reader attr) {
  auto told = told_.find(attr.getIno());
  if (told == told_.end()) return;
  auto& old = told->second;
  if (!old.areRights(attr.getMode(), attr.getUid(), attr.getGid()))
    old = {attr.getMode(), attr.getUid(), attr.getGid(), 0, old.untilMs, clock_.bootMs()};
}

uint64_t KernelTimeouts::give(InodeId ino, uint32_t mode, uint32_t uid, uint32_t gid, uint64_t rightEndsMs) {
  auto now = clock_.bootMs();
  auto until = now + timeoutMs_ + kLateMs;
  if (drop_ == nullptr) return 0;
  auto& told = record(ino.value);
  if (told.sinceMs == 0 || !told.areRights(mode, uid, gid)) told = {mode, uid, gid, now, told.untilMs};
  if (now < told.sinceMs + kStillMs || until > rightEndsMs) return 0;
  renewed(rightEndsMs);
  if (auto acl = acls_.find(ino.value); acl != acls_.end() && !acl->second.isWatched) {
    endAcl(ino, acl->second);
    return 0;
  }
  told.untilMs = until;
  return timeoutMs_;
}

void KernelTimeouts::written(InodeId ino) {
  auto told = told_.find(ino.value);
  if (told != told_.end() && clock_.bootMs() + timeoutMs_ > told->second.untilMs)
    expire(ino, told->second);
}

void KernelTimeouts::end(InodeId ino) {
  auto told = told_.find(ino.value);
  if (told == told_.end()) return;
  if (!hasRight() && clock_.bootMs() >= told->second.untilMs) told->second.untilMs = 0;
  expire(ino, told->second);
}

void KernelTimeouts::expire(InodeId ino, Told& told) {
  auto until = std::exchange(told.untilMs, 0);
  if (until == 0) return;
  // Even if it should be over: the thread that was answered may not have run yet.
  until = kj::max(until, clock_.bootMs() + timeoutMs_);
  auto dropping = KJ_ASSERT_NONNULL(drop_)(ino);
  KJ_IF_MAYBE(dropped, dropping) {
    ending_.insert(++ends_);
    tasks_.add(endLater(ino, until, ends_, kj::mv(*dropped)));
  }
}

void KernelTimeouts::endTimeouts() {
  std::set<InodeId> running;  // in an order that a seed repeats
  std::vector<InodeId> overdue;
  auto now = clock_.bootMs();
  for (auto& [ino, told] : told_) {
    if (now < told.untilMs) {
      running.emplace(ino);
    } else if (told.untilMs != 0) {
      overdue.emplace_back(ino);
    }
  }
  for (auto ino : running) end(ino);
  tasks_.add(inBatches(kj::mv(overdue), [this](InodeId ino) { end(ino); }));
}

Task<void> KernelTimeouts::inBatches(std::vector<InodeId> inodes,
                                     kj::Function<void(InodeId)> endOne) {
  auto number = ++ends_;
  ending_.insert(number);
  KJ_DEFER(finished(number));
  std::sort(inodes.begin(), inodes.end());
  for (auto next = inodes.begin(); next != inodes.end();) {
    auto before = ends_;
    while (next != inodes.end() && ends_ < before + kNotificationsMax) endOne(*next++);
    for (auto last = ends_; ending_.upper_bound(before) != ending_.upper_bound(last);)
      co_await over_.next();
  }
}

void KernelTimeouts::endAll() {
  endTimeouts();
  for (auto& one : acls_) one.second.isWatched = false;
}

void KernelTimeouts::renewed(uint64_t rightEndsMs) {
  rightEndsMs_ = kj::max(rightEndsMs_, rightEndsMs);
  if (!watchesRight_ && drop_ != nullptr) tasks_.add(endBeforeRightEnds());
}

Task<void> KernelTimeouts::endBeforeRightEnds() {
  watchesRight_ = true;
  KJ_DEFER(watchesRight_ = false);
  // From then on give() refuses, until the right is renewed.
  for (auto now = clock_.bootMs(); now + kLateMs < rightEndsMs_; now = clock_.bootMs()) {
    auto ms = kj::min(rightEndsMs_ - kLateMs - now, kKeptMs);
    co_await clock_.sleep(ms);
  }
  if (hasRight()) endTimeouts();
}

void KernelTimeouts::mayHaveAcl(InodeId ino, bool isWatched) {
  auto& acl = acls_[ino.value];
  acl = {++aclRequests_, acl.isWatched && isWatched};
}

void KernelTimeouts::endWithAcl(InodeId ino) {
  end(ino);
  if (auto acl = acls_.find(ino.value); acl != acls_.end()) endAcl(ino, acl->second);
}

uint64_t KernelTimeouts::msUntilStill(InodeId ino) {
  auto told = told_.find(ino.value);
  if (told == told_.end()) return 0;
  auto now = clock_.bootMs();
  return kj::max(kj::max(told->second.sinceMs, told->second.seenMs) + kStillMs, now) - now;
}

void KernelTimeouts::endAcl(InodeId ino, KeptAcl& acl) {
  acl.isWatched = false;
  if (drop_ == nullptr) return;
  ending_.insert(++ends_);
  tasks_.add(dropAcl(ino, acl.request, ends_));
}

Task<void> KernelTimeouts::dropAcl(InodeId ino, uint64_t request, uint64_t number) {
  KJ_DEFER(finished(number));
  if (auto ms = msUntilStill(ino)) co_await clock_.sleep(ms);
  if (!hasRight()) co_return;
  auto dropping = KJ_ASSERT_NONNULL(drop_)(ino);
  KJ_IF_MAYBE(dropped, dropping) {
    // It may hang where the file system is being unmounted. The ACL stays unwatched then.
    auto late = clock_.sleep(timeoutMs_).then([]() { return false; });
    auto done = dropped->then([](bool) { return true; }).exclusiveJoin(kj::mv(late));
    bool isDropped = co_await kj::mv(done);
    if (!isDropped) co_return;
  }
  auto acl = acls_.find(ino.value);
  if (acl != acls_.end() && acl->second.request == request) acls_.erase(acl);
}

void KernelTimeouts::finished(uint64_t number) {
  ending_.erase(number);
  if (!gone_) over_.wake();  // who is woken would find nothing here any more
}

Task<void> KernelTimeouts::endLater(InodeId ino, uint64_t untilMs, uint64_t number, kj::Promise<bool> dropped) {
  KJ_DEFER(finished(number));
  for (auto now = clock_.bootMs(); now < untilMs; now = clock_.bootMs()) {
    // It may hang where the file system is being unmounted; but a timeout ends by itself.
    auto over = clock_.sleep(untilMs - now).then([]() { return true; });
    bool asks = co_await dropped.exclusiveJoin(kj::mv(over));
    if (asks) co_return;
    co_await clock_.sleep(kAgainMs);
    auto again = KJ_ASSERT_NONNULL(drop_)(ino);
    if (again == nullptr) co_return;
    dropped = kj::mv(KJ_ASSERT_NONNULL(again));
  }
}

kj::Promise<void> KernelTimeouts::ended() {
  return endedUpTo(ends_);
}

kj::Promise<void> KernelTimeouts::endedUpTo(uint64_t number) {
  if (ending_.empty() || *ending_.begin() > number) return kj::READY_NOW;
  return over_.next().then([this, number]() { return endedUpTo(number); });
}

}  // namespace dfs
