#pragma once
// Tracks the programs' threads that may not have taken their last reply yet, because they have been
// woken but not scheduled since.
//
// Thread: the loop's. Owner: KernelNames. Without seeBy(), no thread's state is known.

#include "common/async/task.h"
#include "common/base/env.h"

#include <kj/function.h>

#include <unordered_map>

namespace dfs {

class LateThreads {
 public:
  using Ran = kj::Function<kj::Maybe<uint64_t>(int32_t tid)>;
  // Returns the CPU time in ns of a thread that is running or runnable, and null if the thread is
  // sleeping or gone.

  explicit LateThreads(Clock& clock) : clock_(clock) {}
  KJ_DISALLOW_COPY(LateThreads);

  void seeBy(Ran ran) { ran_ = kj::mv(ran); }
  void answered(int32_t tid);
  uint64_t unseenMs() const { return unseenMs_; }
  // Returns the time of the last reply to a thread whose state cannot be seen.
  Task<bool> allRan();
  // Waits until all such threads have run since this call, for at most kLateMs. Yields false if
  // there was no thread to wait for.

  static constexpr uint64_t kLateMs = 200;

 private:
  Clock& clock_;
  kj::Maybe<Ran> ran_;
  uint64_t unseenMs_ = 0;
  std::unordered_map<int32_t, uint64_t> answered_;  // The time of each thread's last reply, in ms.
  size_t sweepAt_ = 64;
};

}  // namespace dfs
