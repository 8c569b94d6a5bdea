// Stores stop one after another, and the last one does not return (C13).

#include "tests/sim/history.h"

namespace dfs {
namespace {

bool allChainsServe(History& c) {
  auto now = c.member(0)->queries().view();
  return std::ranges::all_of(now.chains, [](auto& one) { return one.second.servingCount() != 0; });
}

struct ShutdownHistory : History {
  ShutdownHistory() {
    save(0, "f");
    pass(1'000);
  }
  void onlyTheFirstReturns() {
    stopStore(1);
    killNames();
    startNames();
    startStore(0);
    pass(kNodesSettleMs + 5'000);
  }
};

TEST(ShutdownHistories, AStoreThatMissedNothingServesAlone) {
  ShutdownHistory c;
  c.stopStore(0);
  c.pass(120'000);
  c.onlyTheFirstReturns();
  c.expectSaved(1, "f");
  c.save(0, "later");
  c.startStore(1);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

TEST(ShutdownHistories, AStoreThatMissedAWriteWaits) {
  ShutdownHistory c;
  c.stopStore(0);
  c.pass(5'000);
  EXPECT_TRUE(c.get(c.writing(0, c.open(0, "f"), "new"), 1'000).ok());
  EXPECT_EQ(c.read(1, c.open(1, "f")), "new");
  c.onlyTheFirstReturns();
  EXPECT_FALSE(allChainsServe(c));
}

TEST(ShutdownHistories, AStoreThatLostPowerWaits) {
  ShutdownHistory c;
  c.powerCutStore(0);
  c.pass(5'000);
  c.onlyTheFirstReturns();
  EXPECT_FALSE(allChainsServe(c));
}

TEST(ShutdownHistories, AnOlderCopyOfADiskThatWasGivenUpIsNotUpToDate) {
  History c({.stores = 3, .clients = 2, .replicas = 2});
  auto& disk = c.machineOf("store2").disk;
  c.stopStore(1);
  auto copy = disk.copy();
  c.startStore(1);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  for (int n = 0; n < 20; ++n) c.save(0, std::to_string(n));
  for (uint32_t i = 0; i < 3; ++i) {
    c.pass(1'000);
    c.stopStore(i);
    c.pass(5'000);
  }
  EXPECT_EQ(c.get<Errno>(c.commands.giveUpDisk("store2")), Errno::OK);
  disk.putBack(copy);
  for (uint32_t i = 0; i < 3; ++i) {
    c.startStore(i);
    c.pass(5'000);
  }
  for (int n = 0; n < 20; ++n) c.expectSaved(1, std::to_string(n));
}

TEST(ShutdownHistories, NoOrderOfStopsAndStartsShowsAnOutdatedReplica) {
  // Method: a counter is overwritten now and then, and must never go back below the last synced value.
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SimRandom random(seed);
    auto count = static_cast<uint8_t>(2 + seed % 2);
    History c({.stores = count, .clients = 2, .replicas = count, .directIo = true});
    auto made = c.makeWritten("f", "100");
    ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
    for (int step = 0, value = 100; step < 30; ++step) {
      auto i = static_cast<uint32_t>(random.below(count));
      if (!c.storeRuns(i)) {
        c.startStore(i);
      } else {
        random.chance(80) ? c.stopStore(i) : c.powerCutStore(i);
      }
      bool settles = random.chance(70);
      c.pass(settles ? 4'000 : random.below(3'000));
      if (!settles || !allChainsServe(c)) continue;
      ASSERT_EQ(c.read(1, c.open(1, "f")), std::to_string(value)) << "seed " << seed;
      if (random.chance(60)) continue;
      ASSERT_EQ(c.write(0, made.opened.handle, std::to_string(++value)), Errno::OK);
      ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
    }
  }
}

}  // namespace
}  // namespace dfs
