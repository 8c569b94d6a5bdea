#include "nameserver/session/locks/lock_pollers.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct Polling : testing::Test {
  void poll(const std::vector<SessionId>& holders, uint64_t everyMs = 100) {
    for (int i = 0; i < 5; ++i) pollers.refused(file, poller, holders, nowMs += everyMs);
  }
  uint64_t yieldMs(SessionId session) { return pollers.yieldMs(file, session, nowMs); }

  const InodeId file{7};
  const SessionId poller{1}, holder{2}, other{3};
  uint64_t nowMs = 1'000;
  LockPollers pollers;
};

TEST_F(Polling, TheHolderYieldsUntilThePollerIsServed) {
  poll({holder});
  EXPECT_EQ(yieldMs(other), 0U);
  EXPECT_EQ(yieldMs(holder), LockPollers::kYieldMs);
  pollers.served(file, poller);
  EXPECT_EQ(yieldMs(holder), 0U);
}

TEST_F(Polling, AYieldEndsByItself) {
  poll({holder});
  EXPECT_EQ(yieldMs(holder), LockPollers::kYieldMs);
  nowMs += LockPollers::kYieldMs;
  EXPECT_EQ(yieldMs(holder), 0U);
  pollers.refused(file, poller, {holder}, nowMs);
  EXPECT_EQ(yieldMs(holder), 0U);
}

TEST_F(Polling, NobodyYieldsInVain) {
  poll({holder}, 1'000);
  EXPECT_EQ(yieldMs(holder), 0U) << "it would not ask in time";
  poll({holder, other});
  EXPECT_EQ(yieldMs(holder), 0U) << "another is in its way too";
}

}  // namespace
}  // namespace dfs
