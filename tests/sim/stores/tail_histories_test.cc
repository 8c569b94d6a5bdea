// What becomes of the bytes that a truncation cuts off.

#include "tests/sim/block_history.h"

namespace dfs {
namespace {

TEST(TailHistories, C9ADelayedReadSurvivesATruncation) {
  for (uint32_t size : {BlockHistory::kBlock, BlockHistory::kBlock + 100}) {
    BlockHistory c;
    auto file = c.make(0, "f");
    auto text = c.put(file, 0, 2 * c.kBlock);
    auto handle = c.open(1, "f");
    for (uint32_t i : {0, 1}) c.world.network.cut(c.clientName(1), c.storeName(i));
    uint32_t from = c.kBlock - 8192;
    auto reading = c.vfs(1).read(handle, from, 32768).eagerlyEvaluate(nullptr);
    c.pass(1'000);
    c.resize(file, size);
    c.pass(45'000);
    c.world.network.healAll();
    EXPECT_TRUE(c.textOf(c.get(kj::mv(reading))).starts_with(text.substr(from, size - from)));
  }
}

struct Tails : BlockHistory {
  // One file of one full block.
  using BlockHistory::BlockHistory;
  void expectIntact(size_t bytes) {
    EXPECT_TRUE(contents(file.attr.ino) == text.substr(0, bytes));
    EXPECT_EQ(fsck(), std::vector<std::string>());
  }
  void punch(uint32_t from, uint32_t bytes) {
    EXPECT_EQ(
        get(vfs(0).fallocate(file.opened.handle, SpaceChange::PUNCH, from, bytes, true, nullptr)),
        Errno::OK);
    text.replace(from, bytes, bytes, 0);
  }
  File file = make(0, "f");
  std::string text = put(file, 0, kBlock);
};

TEST(TailHistories, R7AWriterThatKeepsItsLeaseCannotKeepTheTail) {
  Tails c;
  c.resize(c.file, 5000);
  for (int i = 0; i < 130; ++i) {
    c.text.replace(0, 10, c.put(c.file, 0, 10, false));
    c.pass(100);
  }
  EXPECT_EQ(c.unitsOnDisk(), 2U);
  c.expectIntact(5000);
}

TEST(TailHistories, R7UncommittedAppendsOfTheHolderSurvive) {
  Tails c;
  c.resize(c.file, 100);
  c.text.resize(100);
  c.pass(9'000);
  for (int i = 0; i < 40; ++i) {
    c.text += c.put(c.file, c.text.size(), 3000, false);
    c.pass(60);
  }
  EXPECT_TRUE(c.shrinksTo(30));
  c.expectIntact(c.text.size());
}

TEST(TailHistories, R7AnUnreachableHolderIsNotEvictedForATail) {
  Tails c;
  c.resize(c.file, 100);
  c.text = c.text.substr(0, 100) + c.put(c.file, 100, 20'000, false);
  c.pass(100);
  c.isolate(c.clientName(0));
  c.pass(30'000);
  EXPECT_EQ(c.member(0)->queries().sessions().size(), 2U);
  // A reader evicts it, its append is trimmed, and it repeats the append on its return (S8).
  EXPECT_EQ(c.contents(c.file.attr.ino).size(), 100U);
  EXPECT_TRUE(c.shrinksTo(1));
  c.unisolate(c.clientName(0));
  c.pass(10'000);
  EXPECT_FALSE(c.lossTold(c.file));
  c.expectIntact(c.text.size());
}

TEST(TailHistories, R7TheUncommittedAppendOfADeadClientGoes) {
  BlockHistory c;
  auto file = c.make(0, "f");
  auto text = c.put(file, 0, 20 * kUnitBytes);
  c.put(file, text.size(), 100'000, false);
  c.pass(100);
  c.killClient(0);
  EXPECT_TRUE(c.contents(file.attr.ino) == text);
  EXPECT_TRUE(c.shrinksTo(20, 35'000));
}

TEST(TailHistories, R7ATailStaysWhileASnapshotOrCloneHasIt) {
  Tails c;
  auto snapshot = c.snapshot("s");
  auto clone = c.make(0, "clone");
  ASSERT_TRUE(c.get(c.vfs(0).copyRange(c.file.opened.handle, 0, clone.opened.handle, 0, kBlockBytes,
                                       nullptr))
                  .ok());
  c.resize(clone, 10 * kUnitBytes);
  c.resize(c.file, 100);
  c.pass(12'000);
  EXPECT_TRUE(c.contents(c.inSnapshot("s", "f")) == c.text);
  c.removeSnapshot(snapshot);
  EXPECT_TRUE(c.shrinksTo(10));
  EXPECT_TRUE(c.contents(clone.attr.ino) == c.text.substr(0, 10 * kUnitBytes));
  c.get(c.vfs(0).fallocate(clone.opened.handle, SpaceChange::PUNCH, 0, c.kBlock, true, nullptr));
  EXPECT_TRUE(c.shrinksTo(1));
  c.expectIntact(100);
}

TEST(TailHistories, R7ANewLeaderFindsTailsAndAReturningStoreFollows) {
  Tails c(3);
  c.killStore(1);
  c.resize(c.file, 100);
  c.killName(*c.leader());
  c.pass(20'000);
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(60'000));
  EXPECT_TRUE(c.shrinksTo(1, 35'000));
  c.expectIntact(100);
}

TEST(TailHistories, R7AFullDiskIsRelievedAtOnce) {
  Tails c;
  c.punch(0, kUnitBytes);  // so the unit that remains needs room
  ASSERT_TRUE(c.shrinksTo(63));
  for (auto name : {"store1", "store2"})
    c.machineOf(name).disk.setCapacity(c.machineOf(name).disk.usedBytes() + c.kBlock);
  c.resize(c.file, 100);
  EXPECT_TRUE(c.shrinksTo(1, 3'000));
}

TEST(TailHistories, R8PunchedHolesTakeNoSpace) {
  Tails c;
  c.punch(100, 20 * kUnitBytes);
  c.punch(40 * kUnitBytes, 24 * kUnitBytes);
  EXPECT_TRUE(c.shrinksTo(21));
  c.restartAfterPowerCut();
  c.expectIntact(c.kBlock);
}

TEST(TailHistories, R8AStartPunchesWhatWasClearedBefore) {
  Tails c;
  for (auto name : {"store1", "store2"}) c.machineOf(name).disk.setPunches(false);
  c.resize(c.file, 100);
  c.text.replace(100, 10, c.put(c.file, 100, 10));
  EXPECT_FALSE(c.shrinksTo(1, 2'000));
  for (auto name : {"store1", "store2"}) c.machineOf(name).disk.setPunches(true);
  c.restartAfterPowerCut();
  EXPECT_TRUE(c.shrinksTo(1));
  c.expectIntact(110);
}

}  // namespace
}  // namespace dfs
