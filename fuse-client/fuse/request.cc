#include "fuse-client/fuse/request.h"

namespace dfs {
namespace {
constexpr auto kWatchEvery = 50 * kj::MILLISECONDS;
constexpr auto kLookEvery = 1 * kj::SECONDS;
constexpr auto kUnseenPatience = 5 * kj::SECONDS;  // longer than a failover
}

InterruptWatch::InterruptWatch(fuse_req_t raw, Serving& serving, Kind kind)
    : serving_(serving),
      kind_(kind),
      tid_(fuse_req_ctx(raw)->pid),
      began_(serving.timer.now()),
      place_(serving.open, tid_, began_) {
  if (kind != Kind::CALL) {
    watch_ = kj::Promise<void>(watchUntold()).eagerlyEvaluate([](kj::Exception&& e) {
      KJ_LOG(ERROR, "the watch over a call without interrupts has failed", e);
    });
  }
  // Calls back at once if the INTERRUPT was here before.
  fuse_req_interrupt_func(raw, &InterruptWatch::interrupted, this);
}

InterruptWatch::~InterruptWatch() noexcept(false) {
  // Before their fulfillers, which would break them, with a trace of the stack: that costs more than most requests.
  killed_.promise = nullptr;
  signalled_.promise = nullptr;
}

void InterruptWatch::interrupted(fuse_req_t, void* self) {
  auto& watch = *static_cast<InterruptWatch*>(self);
  if (watch.watching_) return;
  watch.watching_ = true;
  watch.signalled_.fulfiller->fulfill();
  watch.watch_ = kj::Promise<void>(watch.watch()).eagerlyEvaluate([](kj::Exception&& e) {
    KJ_LOG(ERROR, "the watch over an interrupted call has failed", e);
  });
}

bool InterruptWatch::isDying() {
  bool isGuess = tid_ == 0;
  if (isGuess && serving_.timer.now() - began_ < kUnseenPatience) return false;
  return serving_.callers.dying(tid_);
}

Task<void> InterruptWatch::watch() {
  // The signal that interrupts may be on its way still when INTERRUPT is here.
  while (!isDying()) {
    co_await serving_.timer.afterDelay(kWatchEvery);
  }
  killed_.fulfiller->fulfill();
}

bool InterruptWatch::nobodyWaits() {
  if (kind_ == Kind::CLOSE) return isDying();
  // A thread that is gone has left its asynchronous calls, but no read-ahead, to its process.
  return serving_.callers.killed(tid_) || (kind_ == Kind::READ && serving_.callers.gone(tid_));
}

Task<void> InterruptWatch::watchUntold() {
  co_await serving_.timer.afterDelay(kLookEvery);
  kj::Maybe<BackgroundRoom::Place> place;
  if (kind_ != Kind::CLOSE) place.emplace(serving_.room);
  while (!nobodyWaits()) co_await serving_.timer.afterDelay(kLookEvery);
  killed_.fulfiller->fulfill();
}

}  // namespace dfs
