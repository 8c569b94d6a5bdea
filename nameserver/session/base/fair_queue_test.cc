#include "nameserver/session/base/fair_queue.h"

#include "tests/sim/world/world.h"

#include <gtest/gtest.h>
#include <kj/vector.h>

namespace dfs {
namespace {

struct FairWorld : SimWorld {
  explicit FairWorld(uint64_t seed = 1) : SimWorld(seed) {}

  void makeBusy(uint64_t id) { queue.charge(SessionId(id), 2 * FairQueue::kAllowanceWork); }
  Task<void> callForever(uint64_t id, uint64_t work) {
    for (;;) {
      auto turn = co_await queue.turn(SessionId(id), work);
      done[id] += work;
      co_await time.timer.afterDelay(kj::MILLISECONDS);
    }
  }

  FairQueue queue{time.timer};
  kj::Promise<void> running = queue.run();
  std::map<uint64_t, uint64_t> done;
};

TEST(FairQueue, OnlyBusySessionsWaitAndOnlyForEachOther) {
  FairWorld w;
  w.makeBusy(1);
  w.queue.charge(SessionId(3), 100);
  EXPECT_FALSE(w.queue.mustWait(SessionId(1)));
  EXPECT_EQ(w.queue.batchMax(SessionId(1)), 0U);
  w.makeBusy(2);
  EXPECT_TRUE(w.queue.mustWait(SessionId(1)));
  EXPECT_NE(w.queue.batchMax(SessionId(2)), 0U);
  EXPECT_FALSE(w.queue.mustWait(SessionId(3)));
  w.pass(1100);
  w.makeBusy(1);
  EXPECT_FALSE(w.queue.mustWait(SessionId(1)));
}

TEST(FairQueue, BatchesShrinkBeforeTwoSessionsBecomeBusy) {
  FairWorld w;
  w.queue.charge(SessionId(1), FairQueue::kAllowanceWork * 3 / 4);
  w.queue.charge(SessionId(3), FairQueue::kAllowanceWork / 4);
  EXPECT_EQ(w.queue.batchMax(SessionId(1)), 0U);
  w.queue.charge(SessionId(2), FairQueue::kAllowanceWork * 3 / 4);
  EXPECT_NE(w.queue.batchMax(SessionId(1)), 0U);
  EXPECT_FALSE(w.queue.mustWait(SessionId(1)));
  EXPECT_EQ(w.queue.batchMax(SessionId(3)), 0U);
  w.pass(600);
  EXPECT_EQ(w.queue.batchMax(SessionId(1)), 0U);
}

TEST(FairQueue, SessionsGetEqualWorkHoweverTheyCall) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    FairWorld w(seed);
    kj::Vector<kj::Promise<void>> callers;
    for (uint64_t id = 1; id <= 4; ++id) {
      auto work = w.random.between(100, 1000);
      for (auto calls = w.random.between(12, 40); calls > 0; --calls)
        callers.add(w.callForever(id, work));
    }
    w.pass(500);
    EXPECT_GT(w.done[1], 50'000U);
    for (auto [id, work] : w.done) EXPECT_NEAR(work, w.done[1], 2000) << "seed " << seed;
  }
}

TEST(FairQueue, BlockedAndCancelledCallsDoNotStopIt) {
  FairWorld w;
  auto blocked = w.wait(w.queue.turn(SessionId(1), 100'000));
  (void)w.queue.turn(SessionId(2), 100'000);
  kj::Promise<void> caller = w.callForever(3, 1000);
  w.pass(20);
  EXPECT_GE(w.done[3], 14'000U);
  blocked.held = nullptr;
  w.pass(20);
  EXPECT_GE(w.done[3], 34'000U);
}

TEST(FairQueue, PausesForOtherSessionsButForAThirdOfTheTimeAtMost) {
  FairWorld w;
  kj::Promise<void> caller = w.callForever(1, 1000);
  for (uint64_t ms = 0; ms < 1000; ++ms) {
    w.queue.callBegan(SessionId(100 + ms));
    w.pass(1);
    if (ms == 15) EXPECT_EQ(w.done[1], 0U);
  }
  EXPECT_GT(w.done[1], 640'000U);
}

}  // namespace
}  // namespace dfs
