#include "fuse-client/fuse/pause.h"

namespace dfs {
namespace {

constexpr auto kPrepareLimit = 20 * kj::SECONDS;
constexpr uint64_t kPauseMsMax = 5'000;
constexpr uint64_t kBlockedThreadMs = 30;

}  // namespace

Pause::~Pause() noexcept(false) {
  client_.cancel();
  if (auto* observer = ops_.observer()) observer->setPaused(false);
  channel_.setFilter(nullptr);
}

kj::Promise<void> Pause::prepare() {
  return client_.prepare().exclusiveJoin(env_.clock.timer().afterDelay(kPrepareLimit).then([]() {
    KJ_FAIL_REQUIRE("its writes do not reach the servers; see `dfs status`");
  }));
}

void Pause::watchTrial(pid_t trial) {
  channel_.setFilter(FuseChannel::Filter([this, trial](uint32_t, int32_t tid) {
    trialUsedMount_ = trialUsedMount_ || tid == trial;
    return FuseChannel::Verdict::SERVE;
  }));
}

Task<void> Pause::run(kj::Function<void()> atRest) {
  KJ_REQUIRE(!trialUsedMount_,
             "the new program would wait for this very mount: LD_LIBRARY_PATH, its log or its keys "
             "lead into it");
  auto& clock = env_.clock;
  auto* observer = ops_.observer();
  if (observer != nullptr) observer->setPaused(true);
  channel_.setFilter(FuseChannel::Filter([this, observer](uint32_t, int32_t tid) {
    bool isOwn = invalidator_.probe().isOwnThread(tid) ||
                 (observer != nullptr && observer->isOwnThread(tid));
    return isOwn ? FuseChannel::Verdict::SERVE : FuseChannel::Verdict::HOLD;
  }));
  for (auto beganMs = clock.bootMs(), movedMs = beganMs;;) {
    auto waitsFor = client_.settle(ops_.serving().open.all().size());
    bool threadsAreIdle = invalidator_.idle() && (observer == nullptr || observer->idle());
    if (waitsFor.empty() && threadsAreIdle) break;
    if (waitsFor.empty()) waitsFor = "the kernel's caches";
    auto nowMs = clock.bootMs();
    KJ_REQUIRE(nowMs < beganMs + kPauseMsMax, "it does not come to rest; `dfs why` says more",
               waitsFor);
    // A call can hold the lock of another inode than the one that its request names.
    bool releasesAll = !threadsAreIdle && nowMs >= movedMs + kBlockedThreadMs;
    if (threadsAreIdle || releasesAll) movedMs = nowMs;
    channel_.release([&](uint64_t node) {
      auto ino = ops_.inode(node);
      return releasesAll || (!threadsAreIdle && client_.waitsForKernel(ino)) ||
             (nowMs < beganMs + kSplitAppendMsMax && client_.expectsAppend(ino));
    });
    co_await clock.sleep(2);
  }
  atRest();
}

}  // namespace dfs
