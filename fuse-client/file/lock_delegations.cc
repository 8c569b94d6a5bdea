#include "fuse-client/file/lock_delegations.h"

namespace dfs {
namespace {

constexpr int32_t kOperationsFirst = 8;      // two queries of SQLite
constexpr int32_t kOperationsRefused = 128;  // more, before it is asked for again
constexpr uint64_t kLocksIdleMs = 10'000;    // then counting begins anew, or it is given back
constexpr size_t kRecentFilesMax = 1'024;

}  // namespace

bool LockDelegations::isDue(InodeId ino) {
  if (covers(ino) || session_.restrictions().any()) return false;
  if (recent_.size() >= kRecentFilesMax) recent_.clear();
  auto now = env_.clock.bootMs();
  auto& recent = recent_[ino];
  if (now > std::exchange(recent.lastMs, now) + kLocksIdleMs) recent.operations = 0;
  recent.operations = kj::min(recent.operations + 1, kOperationsFirst + 1);
  return recent.operations > kOperationsFirst && session_.attached() &&
         all_.size() < kDelegationsPerSessionMax;
}

void LockDelegations::ask(InodeId ino) {
  recent_[ino].operations = 0;
  all_[ino].connection = session_.connection();
  tasks_.add(run(ino));
}

void LockDelegations::giveBack(InodeId ino) {
  auto found = all_.find(ino);
  if (found == all_.end()) return;
  found->second.leaving = true;
  found->second.recalled.wake();
}

bool LockDelegations::isConnected(const Delegation& one) const {
  return session_.attached() && one.connection == session_.connection();
}

bool LockDelegations::isHeld(InodeId ino) const {
  auto found = all_.find(ino);
  return found != all_.end() && found->second.held && !found->second.leaving &&
         isConnected(found->second);
}

void LockDelegations::used(InodeId ino, bool tookLock) {
  auto& one = all_.at(ino);
  one.usedMs = env_.clock.bootMs();
  one.tookLock |= tookLock;
}

bool LockDelegations::tookLock(InodeId ino) const {
  return isHeld(ino) && all_.at(ino).tookLock;
}

Task<void> LockDelegations::run(InodeId ino) {
  KJ_DEFER(all_.erase(ino); changed_.wake());
  auto ended = session_.whenDisconnected(session_.connection()).exclusiveJoin(keep(ino));
  co_await kj::mv(ended);
}

Task<void> LockDelegations::keep(InodeId ino) {
  auto& one = all_.at(ino);
  auto answer = co_await server_.delegate(ino);
  if (answer.orDefault(Errno::OK) != Errno::OK) {
    recent_[ino] = {-kOperationsRefused, env_.clock.bootMs()};
    co_return;
  }
  // Without an answer it may have been granted, and must be returned.
  one.held = answer != nullptr;
  one.usedMs = env_.clock.bootMs();
  changed_.wake();
  while (one.held && !one.leaving && env_.clock.bootMs() < one.usedMs + kLocksIdleMs) {
    auto later = env_.clock.sleep(kLocksIdleMs / 2);
    co_await later.exclusiveJoin(one.recalled.next());
  }
  one.leaving = true;
  co_await oplog_.caughtUp();  // what was changed under a lock comes before its next holder (S8)
  for (auto backoff = session_.backoff(); isConnected(one);) {
    answer = co_await server_.giveBack(ino, locksOf_(ino));
    if (answer != nullptr) co_return;
    co_await backoff.wait();
  }
}

}  // namespace dfs
