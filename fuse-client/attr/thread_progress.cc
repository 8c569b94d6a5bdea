#include "fuse-client/attr/thread_progress.h"

namespace dfs {

Task<void> untilThreadHasRun(Clock& clock, kj::Maybe<Callers&> callers, int32_t tid) {
  constexpr uint64_t kWaitMsMax = 1'000;
  auto state = [&]() -> ThreadState {
    KJ_IF_MAYBE(host, callers) return host->thread(tid).orDefault(ThreadState());
    return {};
  };
  auto ranNs = state().ranNs;
  auto deadlineMs = clock.bootMs() + kWaitMsMax;
  while (clock.bootMs() < deadlineMs) {
    co_await clock.timer().afterDelay(1 * kj::MILLISECONDS);
    auto now = state();
    if (!now.runs || now.ranNs != ranNs) break;
  }
}

}  // namespace dfs
