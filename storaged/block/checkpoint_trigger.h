#pragma once
// Collects requests to take a checkpoint earlier than its regular time.
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "common/async/waiting.h"
#include "common/base/env.h"

namespace dfs::block {

class CheckpointTrigger {
 public:
  explicit CheckpointTrigger(Clock& clock) : clock_(clock) {}

  void now() {
    dueMs_ = 0;
    urgent_.wake();
  }
  void soon() { dueMs_ = kj::min(dueMs_, clock_.bootMs() + kSoonMs); }

  bool isDue() const { return clock_.bootMs() >= dueMs_; }
  kj::Promise<void> nextUrgent() { return urgent_.next(); }
  void reset() { dueMs_ = UINT64_MAX; }

 private:
  static constexpr uint64_t kSoonMs = 1'500;

  Clock& clock_;
  uint64_t dueMs_ = UINT64_MAX;
  Signal urgent_;
};

}  // namespace dfs::block
