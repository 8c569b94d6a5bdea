// Histories in which a store's disk is not the one that served last, or is exactly that one (C5, C11).

#include "tests/sim/history.h"

namespace dfs {
namespace {

struct Disks : History {
  explicit Disks(const SimShape& shape = {.stores = 2, .clients = 2, .replicas = 2})
      : History(shape) {}

  SimDisk& disk(uint32_t i) { return machineOf(storeName(i)).disk; }
  SimDisk::Copy copyWhileStopped(uint32_t i) {
    killStore(i);
    auto copy = disk(i).copy();
    startStore(i);
    KJ_REQUIRE(waitHealthy(60'000), trouble());
    return copy;
  }
  void save(const Vfs::Created& made, const char* text) {
    KJ_REQUIRE(write(0, made.opened.handle, text) == Errno::OK);
    KJ_REQUIRE(get(vfs(0).fsync(made.attr.ino, false)) == Errno::OK);
  }
  std::string readBy(uint32_t client) {
    // In a mount that has just started nothing is cached.
    killClient(client);
    startClient(client);
    return read(client, open(client, "f"));
  }
  void expectWholeOnBoth(const char* text) {
    ASSERT_TRUE(waitHealthy(120'000)) << trouble();
    EXPECT_EQ(readBy(1), text);
    EXPECT_EQ(fsck(), std::vector<std::string>());
    for (uint32_t i = 0; i < 2; ++i) {
      killStore(i);
      EXPECT_EQ(readBy(1), text) << "without " << storeName(i);
      startStore(i);
      ASSERT_TRUE(waitHealthy(120'000)) << trouble();
    }
  }
  bool tells(const char* code) {
    return get<std::string>(status()).find(code) != std::string::npos;
  }
};

TEST(DiskHistories, C11ADiskFromAnEarlierStartDoesNotWinAfterAPowerCutOfEverything) {
  for (uint32_t old = 0; old < 2; ++old) {
    Disks c;
    auto made = c.make(0, "f");
    c.save(made, "older");
    auto copy = c.copyWhileStopped(old);
    c.save(made, "newer");
    c.powerCutAll();
    c.disk(old).putBack(copy);
    c.startAll();
    c.expectWholeOnBoth("newer");
  }
}

TEST(DiskHistories, C11AnEmptiedDiskDoesNotWinAfterAPowerCutOfEverything) {
  for (uint32_t old = 0; old < 2; ++old) {
    Disks c;
    c.save(c.make(0, "f"), "whole");
    c.powerCutAll();
    auto emptied = c.disk(old).copy();
    emptied.kvs.clear();
    std::erase_if(emptied.files, [](auto& f) { return !f.first.ends_with("/identity"); });
    c.disk(old).putBack(emptied);
    c.startAll();
    c.expectWholeOnBoth("whole");
  }
}

TEST(DiskHistories, C5ASnapshotOfARunningStoreIsMadeWholeByAnotherCopy) {
  // No start lies between the snapshot and the outage: only the blocks tell.
  for (uint32_t old = 0; old < 2; ++old) {
    Disks c;
    auto made = c.make(0, "f");
    c.save(made, "older");
    auto copy = c.disk(old).copy();
    c.save(made, "newer");
    c.save(c.make(0, "g"), "made since");
    c.powerCutAll();
    c.disk(old).putBack(copy);
    c.startAll();
    c.expectWholeOnBoth("newer");
    EXPECT_EQ(c.read(1, c.open(1, "g")), "made since");
  }
}

TEST(DiskHistories, C5WhatAnOutageLeftInDoubtIsTakenWhereTheOtherDiskHasGoneBack) {
  // In the same piece of the disk as synced bytes others were being written when the power went.
  for (int round = 0; round < 8; ++round) {
    uint32_t old = round % 2;
    Disks c;
    auto made = c.make(0, "f");
    c.save(made, "older");
    auto copy = c.disk(old).copy();
    c.save(made, "newer");
    for (int i = 0; i <= round / 2; ++i) {
      auto more = kj::heapArray<kj::byte>(300);
      memset(more.begin(), 'a' + i, more.size());
      EXPECT_TRUE(c.get(c.vfs(0).write(made.opened.handle, 100 + 200 * i, kj::mv(more), {}, nullptr)).ok());
    }
    c.powerCutAll();
    c.disk(old).putBack(copy);
    c.startAll();
    ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
    EXPECT_EQ(c.readBy(1).substr(0, 5), "newer") << round;
    EXPECT_EQ(c.fsck(), std::vector<std::string>());
  }
}

TEST(DiskHistories, C11WhatOnlyTheNewerDiskHasIsWaitedForAndTold) {
  Disks c;
  auto made = c.make(0, "f");
  c.save(made, "older");
  auto copy = c.copyWhileStopped(0);
  c.save(made, "newer");
  c.powerCutAll();
  auto newer = c.disk(0).copy();
  c.disk(0).putBack(copy);
  c.startNames();
  c.startStore(0);
  c.startClient(1);
  auto found = c.vfs(1).lookup(kRootInode, "f").eagerlyEvaluate(nullptr);
  for (int i = 0; i < 2; ++i) {
    c.pass(30'000);
    EXPECT_TRUE(c.tells("STORE_DISK_OLDER"));
    EXPECT_TRUE(c.tells("CHAINS_WAITING"));
    EXPECT_EQ(KJ_ASSERT_NONNULL(c.view()).chains.begin()->second.servingCount(), 0u);
    c.killNames();
    c.startNames();
    c.killStore(0);
    c.startStore(0);  // no newer by that
  }
  c.killStore(0);
  c.disk(0).putBack(newer);
  c.startStore(0);
  c.pass(20'000);
  EXPECT_EQ(c.get<Errno>(c.commands.resume()), Errno::OK);  // the other one is still down (C17)
  EXPECT_TRUE(c.get(kj::mv(found)).ok());
  EXPECT_EQ(c.read(1, c.open(1, "f")), "newer");
}

TEST(DiskHistories, C11APersonMayGiveUpTheNewerDisk) {
  // One copy of everything, restored from an older one: what was saved since is lost, and that is said.
  Disks c({.stores = 1, .clients = 2, .replicas = 1});
  auto made = c.make(0, "f");
  c.save(made, "older");
  auto copy = c.copyWhileStopped(0);
  c.save(made, "newer");
  c.powerCutAll();
  c.disk(0).putBack(copy);
  c.startAll();
  c.pass(30'000);
  EXPECT_EQ(c.get<Errno>(c.commands.giveUpDisk("nobody")), Errno::NO_ENT);
  EXPECT_EQ(c.get<Errno>(c.commands.giveUpDisk("store1")), Errno::OK);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  EXPECT_EQ(c.readBy(1), "older");
  EXPECT_EQ(c.get<Errno>(c.commands.giveUpDisk("store1")), Errno::INVAL);
  c.restartAfterPowerCut();
  EXPECT_EQ(c.readBy(1), "older");
}

TEST(DiskHistories, C5StoresThatWereStoppedCleanlyServeTogetherAtOnce) {
  Disks c({.stores = 3, .clients = 2, .replicas = 2});
  c.save(c.make(0, "f"), "whole");
  for (uint32_t i = 0; i < 2; ++i) c.killClient(i);
  c.pass(1000);
  for (uint32_t i = 0; i < 3; ++i) c.stopStore(i);
  c.powerCutAll();
  c.startNames();
  for (uint32_t i = 0; i < 3; ++i) {
    c.startStore(i);
    c.pass(500);  // one after the other, as machines boot
    KJ_IF_MAYBE(view, c.view()) {
      for (auto& [id, chain] : view->chains) {
        EXPECT_NE(chain.servingCount(), 1u) << "after the start of " << c.storeName(i);
      }
    }
  }
  for (uint32_t i = 0; i < 2; ++i) c.startClient(i);
  c.expectWholeOnBoth("whole");
}

}  // namespace
}  // namespace dfs
