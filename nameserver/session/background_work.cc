#include "nameserver/session/background_work.h"

#include "common/async/retry.h"

namespace dfs {
namespace {

constexpr uint64_t kBackgroundIdleMs = 500;

}  // namespace

BackgroundWork::BackgroundWork(Clock& clock, const Parts& parts, OldDataMeter& oldData)
    : clock_(clock), parts_(parts) {
  tasks_.add(repeat([this]() { return parts_.snapshotFence.advance(); }));
  tasks_.add(repeat([this]() { return parts_.tails.trimSome(); }));
  tasks_.add(repeat([this]() { return parts_.holes.checkSome(); }));
  tasks_.add(parts_.reaper.run());
  tasks_.add(parts_.freeSpace.expireHistory());
  tasks_.add(repeat([this]() { return parts_.quotas.countSome(); }));
  tasks_.add(repeat([this]() { return parts_.snapshots.measureSome(); }));
  tasks_.add(repeat([&oldData]() { return oldData.scanSome(); }));
  tasks_.add(repeat([this]() { return parts_.snapshots.takeScheduled(); }));
  tasks_.add(repeat([this]() { return parts_.snapshots.collectSome(); }));
  tasks_.add(repeat([this]() { return parts_.snapshots.expirePins(); }));
}

Task<void> BackgroundWork::repeat(kj::Function<kj::Promise<bool>()> step) {
  co_await parts_.grace.whenOver();
  for (;;) {
    auto beganMs = clock_.bootMs();
    auto tried = co_await attempt(step());
    KJ_IF_MAYBE(e, tried.failure) {
      if (!mayRetry(*e)) kj::throwFatalException(kj::mv(*e));
    }
    auto pauseMs = tried.value.orDefault(false) ? clock_.bootMs() - beganMs : kBackgroundIdleMs;
    co_await clock_.sleep(kj::min(pauseMs, kBackgroundIdleMs));
  }
}

void BackgroundWork::taskFailed(kj::Exception&& exception) {
  if (exception.getType() == kj::Exception::Type::DISCONNECTED) return;  // the term is over anyway
  KJ_LOG(ERROR, "background work failed", exception);
  failure_.fulfiller->reject(kj::mv(exception));
}

}  // namespace dfs
