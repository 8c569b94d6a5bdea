#include "fuse-client/meta/file_lease.h"

#include <utility>

namespace dfs {

kj::Own<LeaseUse> FileLease::use() {
  return kj::heap<LeaseUse>(*this);
}

kj::Promise<Outcome<kj::Own<LeaseUse>>> FileLease::awaitUse() {
  auto pair = kj::newPromiseAndFulfiller<Outcome<kj::Own<LeaseUse>>>();
  waiters_.push_back(kj::mv(pair.fulfiller));
  return kj::mv(pair.promise);
}

bool FileLease::beginAsking() {
  while (!waiters_.empty() && !waiters_.front()->isWaiting()) waiters_.pop_front();
  if (waiters_.empty() || asking_ || recalled_) return false;
  asking_ = true;
  return true;
}

void FileLease::take(uint64_t sequence, uint64_t era, uint64_t view, uint64_t nowMs) {
  takenAtMs_ = nowMs;
  sequence_ = sequence;
  era_ = era;
  view_ = view;
  recalled_ = false;
}

void FileLease::endAsking(Errno err) {
  asking_ = false;
  for (auto& waiter : std::exchange(waiters_, {})) {
    if (err != Errno::OK) {
      waiter->fulfill(err);
    } else if (waiter->isWaiting()) {
      waiter->fulfill(use());
    }
  }
}

void FileLease::beginRecall(uint64_t nowMs) {
  recalled_ = true;
  recalledAtMs_ = nowMs;
}

void FileLease::endRecall() {
  recalled_ = false;
  changed_.wake();
}

void FileLease::drop(uint64_t number) {
  sequence_ = 0;
  isSuspended_ = false;
  dropNumber_ = number;
  changed_.wake();
}

void FileLease::suspend() {
  ++suspensions_;
  isSuspended_ = true;
  suspended_.wake();
  changed_.wake();
}

void FileLease::sessionEnded(uint64_t newEra) {
  if (held()) era_ = newEra;
  givenUp_ = 0;
  changed_.wake();
}

LeaseUse::LeaseUse(FileLease& lease)
    : lease_(kj::addRef(lease)), era_(lease.era()), suspensions_(lease.suspensions()) {
  ++lease_->uses_;
}

LeaseUse::~LeaseUse() noexcept(false) {
  if (tells_) --lease_->telling_;
  if (--lease_->uses_ == 0) lease_->changed_.wake();
}

void LeaseUse::tells() {
  tells_ = true;
  ++lease_->telling_;
}

}  // namespace dfs
