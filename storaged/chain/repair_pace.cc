#include "storaged/chain/repair_pace.h"

namespace dfs {
namespace {

constexpr uint64_t kPeriodMs = 4'000;
constexpr uint64_t kLookMs = 500;
constexpr uint64_t kTransferMsMax = 3'000;
constexpr uint64_t kBusyPerSec = 10;    // requests
constexpr uint64_t kBusyForMs = 2'000;  // clients that repairs have slowed down are still there

}  // namespace

bool RepairPace::isThrottled() {
  auto now = clock_.bootMs();
  auto passed = now - lookedMs_;
  if (passed >= kLookMs) {
    auto served = served_();
    // What they did long ago says nothing; so a short repair is over before it is slowed down.
    isLoadKnown_ = passed < kPeriodMs;
    if (isLoadKnown_ && (served - seen_) * 1000 >= kBusyPerSec * passed)
      busyUntilMs_ = now + kBusyForMs;
    lookedMs_ = now;
    seen_ = served;
  }
  return now < busyUntilMs_ && percent_ < 100;
}

Task<RepairPace::Transfer> RepairPace::transferTurn(uint32_t bytes) {
  if (!isThrottled() && isLoadKnown_) co_return Transfer();
  auto room = co_await transfers_.reserve(bytes);
  co_await within(75);
  auto limit = clock_.sleep(kTransferMsMax);
  co_return kj::heap<kj::Promise<void>>(limit.attach(kj::mv(room)).eagerlyEvaluate(nullptr));
}

Task<void> RepairPace::within(uint32_t percentOfPart) {
  while (isThrottled()) {
    auto wall = clock_.wallTime();
    auto at = (static_cast<uint64_t>(wall.sec) * 1000 + wall.nsec / 1'000'000) % kPeriodMs;
    if (at * 100 * 100 < kPeriodMs * percent_ * percentOfPart) co_return;
    co_await clock_.sleep(kj::min(kPeriodMs - at, kLookMs));
  }
}

}  // namespace dfs
