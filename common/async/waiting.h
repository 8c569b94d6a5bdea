#pragma once
// Small things that wait: a signal for many, a lock in order of arrival, an attempt whose failure is
// a value.
//
// Thread: the loop's. Owner: whoever has one as a member; must outlive its waiters' wake-ups.

#include <kj/async.h>
#include <kj/debug.h>
#include <kj/exception.h>
#include <kj/refcount.h>

#include <cstdint>
#include <list>
#include <vector>

namespace dfs {

class Signal {
  // Wakes everybody who waits. Says nothing about what happened: the woken ask again.
 public:
  kj::Promise<void> next();
  void wake();

 private:
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> waiters_;
  size_t cleanAt_ = 64;
};

class FifoLock {
  // Many sharers or one alone, in order of arrival. A Hold ends with its object; it keeps the lock's
  // inside alive, so the lock may go first.
  struct State : public kj::Refcounted {
    struct Waiter;
    uint32_t sharers = 0;
    bool alone = false;
    std::list<kj::Own<Waiter>> waiters;  // an empty one takes no memory, and each open file has some of these
    void pump();
  };

 public:
  class Hold {
   public:
    Hold(kj::Own<State> state, bool alone) : state_(kj::mv(state)), alone_(alone) {}
    KJ_DISALLOW_COPY(Hold);
    ~Hold() noexcept(false) {
      if (alone_) {
        state_->alone = false;
      } else {
        --state_->sharers;
      }
      state_->pump();
    }

   private:
    kj::Own<State> state_;
    const bool alone_;
  };

  FifoLock() : state_(kj::refcounted<State>()) {}
  KJ_DISALLOW_COPY(FifoLock);

  kj::Promise<kj::Own<Hold>> shared() { return enter(false); }
  kj::Promise<kj::Own<Hold>> alone() { return enter(true); }
  bool idle() const { return state_->sharers == 0 && !state_->alone && state_->waiters.empty(); }

 private:
  kj::Promise<kj::Own<Hold>> enter(bool alone);
  kj::Own<State> state_;
};

struct FifoLock::State::Waiter {
  bool alone;
  kj::Own<kj::PromiseFulfiller<kj::Own<Hold>>> fulfiller;
};

template <typename T> struct Tried {
  kj::Maybe<T> value;
  kj::Maybe<kj::Exception> failure;  // exactly one of the two is there
};

template <typename T> kj::Promise<Tried<T>> attempt(kj::Promise<T> promise) {
  return promise.then(
      [](T&& value) {
        return Tried<T>{kj::mv(value), nullptr};
      },
      [](kj::Exception&& e) {
        return Tried<T>{nullptr, kj::mv(e)};
      });
}

kj::Promise<kj::Maybe<kj::Exception>> attempt(kj::Promise<void> promise);

}  // namespace dfs
