#pragma once
// Which programs' threads may not have taken the last answer to them yet: they have been woken, and have had no processor since.
//
// Thread: the loop's. Owner: KernelNames. Without seeBy() nothing is known of any.

#include "common/async/task.h"
#include "common/base/env.h"

#include <kj/function.h>

#include <unordered_map>

namespace dfs {

class LateThreads {
 public:
  using Ran = kj::Function<kj::Maybe<uint64_t>(int32_t tid)>;
  // For how many ns a thread has run that runs, or would if it had a processor; null: it waits for something, or is gone.

  explicit LateThreads(Clock& clock) : clock_(clock) {}
  KJ_DISALLOW_COPY(LateThreads);

  void seeBy(Ran ran) { ran_ = kj::mv(ran); }
  void answered(int32_t tid);
  uint64_t unseenMs() const { return unseenMs_; }
  // When one was answered last of which nothing can be known.
  Task<bool> allRan();
  // Since this call, or kLateMs are over. False: there was none to wait for.

  static constexpr uint64_t kLateMs = 200;

 private:
  Clock& clock_;
  kj::Maybe<Ran> ran_;
  uint64_t unseenMs_ = 0;
  std::unordered_map<int32_t, uint64_t> answered_;  // by thread: when last, in ms
  size_t sweepAt_ = 64;
};

}  // namespace dfs
