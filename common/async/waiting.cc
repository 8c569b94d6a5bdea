#include "common/async/waiting.h"

#include <utility>

namespace dfs {

kj::Promise<void> Signal::next() {
  if (waiters_.size() >= cleanAt_) {
    // Waiters that gave up are noticed here, or a signal that is never given would grow for ever.
    std::erase_if(waiters_, [](auto& waiter) { return !waiter->isWaiting(); });
    cleanAt_ = kj::max(size_t(64), waiters_.size() * 2);
  }
  auto pair = kj::newPromiseAndFulfiller<void>();
  waiters_.push_back(kj::mv(pair.fulfiller));
  return kj::mv(pair.promise);
}

void Signal::wake() {
  for (auto& waiter : std::exchange(waiters_, {})) waiter->fulfill();
}

void FifoLock::State::pump() {
  while (!waiters.empty()) {
    if (!waiters.front()->fulfiller->isWaiting()) {
      waiters.pop_front();
      continue;
    }
    bool wantsAlone = waiters.front()->alone;
    if (alone || (wantsAlone && sharers > 0)) return;
    auto waiter = kj::mv(waiters.front());
    waiters.pop_front();
    if (wantsAlone) {
      alone = true;
    } else {
      ++sharers;
    }
    waiter->fulfiller->fulfill(kj::heap<Hold>(kj::addRef(*this), wantsAlone));
  }
}

kj::Promise<kj::Own<FifoLock::Hold>> FifoLock::enter(bool alone) {
  if (state_->waiters.empty() && !state_->alone && !(alone && state_->sharers > 0)) {
    state_->alone = alone;
    state_->sharers += alone ? 0 : 1;
    return kj::heap<Hold>(kj::addRef(*state_), alone);
  }
  auto pair = kj::newPromiseAndFulfiller<kj::Own<Hold>>();
  auto waiter = kj::heap<State::Waiter>();
  waiter->alone = alone;
  waiter->fulfiller = kj::mv(pair.fulfiller);
  state_->waiters.push_back(kj::mv(waiter));
  state_->pump();
  return kj::mv(pair.promise);
}

kj::Promise<kj::Maybe<kj::Exception>> attempt(kj::Promise<void> promise) {
  return promise.then([]() -> kj::Maybe<kj::Exception> { return nullptr; },
                      [](kj::Exception&& e) -> kj::Maybe<kj::Exception> { return kj::mv(e); });
}

}  // namespace dfs
