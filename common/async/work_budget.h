#pragma once
// Cuts long computations into slices, between which the loop polls its sockets and timers.
// Work is counted in the caller's units, not timed, so that a simulation stays deterministic.
//
// Thread: the loop's. Owner: one task at a time.

#include <kj/timer.h>

namespace dfs {

class WorkBudget {
 public:
  WorkBudget(kj::Timer& timer, size_t perSlice) : timer_(timer), perSlice_(perSlice) {}

  bool exhausts(size_t work) {
    // Counts `work` as done, and returns whether the slice is used up. The timer's time moves only
    // when the loop has polled, so a new time starts a new slice.
    if (sliceBegan_ != timer_.now()) spent_ = 0;
    sliceBegan_ = timer_.now();
    spent_ += work;
    return spent_ >= perSlice_;
  }
  kj::Promise<void> pause() { return timer_.afterDelay(kj::MILLISECONDS); }
  kj::Promise<void> spend(size_t work) { return exhausts(work) ? pause() : kj::READY_NOW; }

 private:
  kj::Timer& timer_;
  const size_t perSlice_;
  size_t spent_ = 0;
  kj::TimePoint sliceBegan_ = kj::origin<kj::TimePoint>();
};

}  // namespace dfs
