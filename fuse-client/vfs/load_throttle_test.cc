#include "fuse-client/vfs/load_throttle.h"

#include <gtest/gtest.h>

#include <random>

namespace dfs {
namespace {

TEST(LoadThrottle, WhoWaitsGetsTheLowerOfBothRatesAndReportsIt) {
  for (unsigned seed = 0; seed < 50; ++seed) {
    std::mt19937 random(seed);
    kj::TimerImpl timer(kj::origin<kj::TimePoint>());
    LoadThrottle throttle(timer);
    auto user = static_cast<double>(100 + random() % 900), machine = 500.0;
    uint64_t bytes = 0, ms = 0;
    while (ms < 100'000) {
      throttle.setShares({{7, {0, user, 0}}, {kMachineShare, {0, machine, 0}}});
      LoadCounts piece{.bytesRead = 1 + random() % 2000};
      throttle.charge(7, piece);
      bytes += piece.bytesRead;
      ASSERT_EQ(throttle.waitMs(7, {.operations = 1, .bytesWritten = 1}), 0);
      ms += throttle.waitMs(7, piece);
      timer.advanceTo(kj::origin<kj::TimePoint>() + ms * kj::MILLISECONDS);
    }
    EXPECT_NEAR(1000.0 * bytes / ms, std::min(user, machine), 1) << seed;
    EXPECT_NEAR(throttle.takeUsed(ms).at(7)[1], std::min(user, machine), 1) << seed;
  }
}

TEST(LoadThrottle, SavingsAndDebtAreBounded) {
  kj::TimerImpl timer(kj::origin<kj::TimePoint>());
  LoadThrottle throttle(timer);
  throttle.setShares({{7, {1000, 0, 0}}});
  timer.advanceTo(timer.now() + 1 * kj::HOURS);
  throttle.charge(7, {2000});
  EXPECT_EQ(throttle.waitMs(7, {1}), 2000 - LoadThrottle::kBurstMs);
  EXPECT_EQ(throttle.waitMs(8, {1}), 0);
  throttle.setShares({{7, {1, 0, 0}}});
  EXPECT_EQ(throttle.waitMs(7, {1}), LoadThrottle::kDebtMsMax);
  throttle.setShares({});
  EXPECT_EQ(throttle.waitMs(7, {1}), 0);
}

}  // namespace
}  // namespace dfs
