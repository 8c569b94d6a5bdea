#include "fuse-client/write/split_appends.h"

namespace dfs {
namespace {

constexpr uint64_t kRestMs = 50;  // the kernel sends it at once, if it is given a processor
constexpr uint64_t kRestTickMs = 10;
constexpr uint64_t kRestRunNs = 20'000'000;  // in the kernel, until the rest is sent

}  // namespace

SplitAppends::SplitAppends(Clock& clock, KernelCache& kernel, kj::TaskSet& tasks)
    : clock_(clock), kernel_(kernel), tasks_(tasks) {}

bool SplitAppends::mayBeSplit(uint64_t offset, uint64_t bytes, bool direct) {
  // The kernel splits a write(2) at the largest request. It also splits a buffered one after a partly written page that it has not
  // cached, which can only be the first page.
  bool isLargest = bytes + kernelPageBytes() > kWriteBytesMax;
  if (direct) return isLargest;
  return (offset + bytes) % kernelPageBytes() == 0 && (isLargest || bytes < kernelPageBytes());
}

void SplitAppends::expectRest(LeasedFile& leased, uint64_t request, int32_t tid) {
  tasks_.add(awaitRest(leased.share(), request, tid));
}

Task<void> SplitAppends::awaitRest(LeasedFile leased, uint64_t request, int32_t tid) {
  // The kernel ends a WRITE where a page ends that it does not have: what a program has appended in one
  // call may come in two, and nobody's bytes belong in between (O_APPEND is atomic).
  auto& file = leased.file();
  auto seen = file.appends().count();
  auto expected = file.appends().expectRest();
  // If all pieces have the full size, only the inode lock tells a call's last one from the others.
  bool hasReturned = false;
  kj::Promise<void> boundary = kj::NEVER_DONE;
  if (hurries_ || file.lease().recalled()) boundary = file.kernel().betweenCalls();
  auto returned = boundary.then([&hasReturned]() { hasReturned = true; }).fork();
  auto mayGoOn = [&]() { return !hasReturned && leased.valid(); };
  auto next = [&]() { return file.lease().next().exclusiveJoin(returned.addBranch()); };
  while (!file.io().isAnswered(request) && mayGoOn())
    co_await next().exclusiveJoin(file.io().next());
  uint64_t ranNs = 0;
  KJ_IF_MAYBE(callers, kernel_.callers()) {
    KJ_IF_MAYBE(state, callers->thread(tid)) ranNs = state->ranNs;
  }
  auto from = clock_.bootMs();
  auto until = from + kRestMs;
  while (clock_.bootMs() < until && file.appends().count() == seen && mayGoOn()) {
    auto late = clock_.sleep(until - clock_.bootMs());
    co_await late.exclusiveJoin(next()).exclusiveJoin(file.appends().next());
    if (file.appends().isDelayed()) until = clock_.bootMs() + kRestMs;  // a recall ends the delay
    // On a busy machine it may not have had a processor yet.
    if (clock_.bootMs() >= until && clock_.bootMs() < from + kSplitAppendMsMax &&
        mayBeInCall(tid, ranNs)) {
      until = clock_.bootMs() + kRestTickMs;
    }
  }
}

bool SplitAppends::mayBeInCall(int32_t tid, uint64_t ranNs) {
  KJ_IF_MAYBE(callers, kernel_.callers()) {
    auto state = callers->thread(tid);
    KJ_IF_MAYBE(s, state) return s->ready && s->ranNs < ranNs + kRestRunNs;
  }
  return false;
}

}  // namespace dfs
