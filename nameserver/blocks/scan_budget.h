#pragma once
// Limits the block scan to 4 % of the time, with a token bucket. The scan does one thing at a time,
// and is also charged while it waits for a store, so this bounds its share of the name server's
// loop and of every disk. The bucket holds two seconds, in which a small cluster is scanned whole.
//
// Thread: the loop's. Owner: BlockScanner; the clock outlives it.

#include "common/base/env.h"

#include <algorithm>

namespace dfs {

class ScanBudget {
 public:
  static constexpr uint64_t kTimePerWork = 25;
  static constexpr uint64_t kBurstMs = 2'000;

  explicit ScanBudget(Clock& clock) : clock_(clock) {}

  void charge(uint64_t workMs) {
    // Charges work that has just ended.
    fullAtMs_ = std::max(fullAtMs_, clock_.bootMs() - workMs) + workMs * kTimePerWork;
    workMs_ += workMs;
  }
  uint64_t restMs() const {
    // Returns the time until more work may begin.
    return fullAtMs_ - std::min(fullAtMs_, clock_.bootMs() + kBurstMs * kTimePerWork);
  }
  uint64_t workMs() const { return workMs_; }  // The total that was charged.

 private:
  Clock& clock_;
  uint64_t fullAtMs_ = 0;  // The bootMs at which the bucket is full again.
  uint64_t workMs_ = 0;
};

}  // namespace dfs
