#pragma once
// Numbers one session's requests, and limits how far apart the numbers in flight may lie, because
// the server remembers only that many.
//
// Thread: the loop's. Owner: the sender of the requests. Each reply wakes only one of the senders
// that wait for room.

#include "common/async/waiting.h"

#include <cstdint>
#include <set>

namespace dfs {

class RequestWindow {
 public:
  explicit RequestWindow(uint64_t most) : most_(most) {}
  KJ_DISALLOW_COPY(RequestWindow);

  bool isOpen() const { return unanswered_.empty() || next_ - *unanswered_.begin() < most_; }
  kj::Promise<void> opens() {
    // Waiters are woken in order of arrival. Check isOpen() afterwards, since another sender may
    // have taken the room.
    return queue_.alone().then(
        [this](kj::Own<FifoLock::Hold>&& turn) { return moves().attach(kj::mv(turn)); });
  }

  uint64_t take() {
    // REQUIRES: isOpen()
    unanswered_.insert(next_);
    return next_++;
  }
  void answered(uint64_t number) {
    unanswered_.erase(number);
    moved_.wake();
  }
  uint64_t oldest() const { return *unanswered_.begin(); }  // REQUIRES: underWay() > 0
  size_t underWay() const { return unanswered_.size(); }
  uint64_t next() const { return next_; }
  void beginAnew(uint64_t first = 1) {
    // Restarts the numbering for another session.
    next_ = first;
    unanswered_.clear();
    moved_.wake();
  }

 private:
  kj::Promise<void> moves() {
    if (isOpen()) return kj::READY_NOW;
    return moved_.next().then([this]() { return moves(); });
  }

  const uint64_t most_;
  uint64_t next_ = 1;
  std::set<uint64_t> unanswered_;
  FifoLock queue_;
  Signal moved_;
};

}  // namespace dfs
