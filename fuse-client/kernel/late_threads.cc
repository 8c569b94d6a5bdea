#include "fuse-client/kernel/late_threads.h"

#include <utility>
#include <vector>

namespace dfs {
namespace {

constexpr uint64_t kPollMs = 2;

}  // namespace

void LateThreads::answered(int32_t tid) {
  auto now = clock_.bootMs();
  if (tid == 0 || ran_ == nullptr) {  // 0: of another pid namespace
    unseenMs_ = now;
    return;
  }
  if (answered_.size() >= sweepAt_) {
    std::erase_if(answered_, [now](auto& one) { return one.second + kLateMs <= now; });
    sweepAt_ = kj::max(size_t(64), answered_.size() * 2);
  }
  answered_[tid] = now;
}

Task<bool> LateThreads::allRan() {
  auto begun = clock_.bootMs();
  std::vector<std::pair<int32_t, uint64_t>> late;
  std::erase_if(answered_, [&](auto& one) {
    if (one.second + kLateMs <= begun) return true;
    auto ns = KJ_ASSERT_NONNULL(ran_)(one.first);
    KJ_IF_MAYBE(n, ns) late.push_back({one.first, *n});
    return ns == nullptr;
  });
  bool any = !late.empty();
  while (!late.empty() && clock_.bootMs() < begun + kLateMs) {
    co_await clock_.sleep(kPollMs);
    std::erase_if(late, [this](auto& one) { return KJ_ASSERT_NONNULL(ran_)(one.first).orDefault(0) != one.second; });
  }
  co_return kj::mv(any);
}

}  // namespace dfs
