#pragma once
// Tells for how long the wall clock has run without a jump, by comparing it with the boot clock.
//
// Thread: the loop's. Owner: a component that deletes data by age; the clock outlives the watch.
// A jump is noticed by the next call of steadyMs(), and counts from then.

#include "common/base/env.h"

#include <cstdlib>
#include <utility>

namespace dfs {

class ClockWatch {
 public:
  explicit ClockWatch(Clock& clock)
      : clock_(clock), sinceMs_(clock.bootMs()), offsetSec_(offsetSec()) {}

  uint64_t steadyMs() {  // Returns the time since the last jump, or else since construction.
    auto offset = offsetSec();
    if (std::abs(offset - std::exchange(offsetSec_, offset)) > kJumpSec) {
      sinceMs_ = clock_.bootMs();
      hasJumped_ = true;
    }
    return clock_.bootMs() - sinceMs_;
  }
  bool hasJumped() const { return hasJumped_; }

 private:
  static constexpr int64_t kJumpSec = 5;
  int64_t offsetSec() {
    return clock_.wallTime().sec - static_cast<int64_t>(clock_.bootMs() / 1000);
  }

  Clock& clock_;
  uint64_t sinceMs_;
  int64_t offsetSec_;
  bool hasJumped_ = false;
};

}  // namespace dfs
