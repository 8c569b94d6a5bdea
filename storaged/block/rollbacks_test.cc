// Damage to what the last sync has covered, which no later record vouches for (B3, B14).

#include "storaged/block/disk_block_store.h"
#include "tests/sim/world/memory_kv.h"
#include "tests/support/storaged/test_store.h"

#include <algorithm>

namespace dfs::store_test {
namespace {

struct Overwritten : World {
  // kBlock is 1 MiB of 'o' in a checkpoint. Its beginning is then overwritten with 'N'.
  Overwritten(uint64_t seed, uint32_t bytes, Format format = Format::TREE)
      : World(seed, 512 << 20, format), after(before) {
    EXPECT_EQ(apply(kBlock, 1, 0, before), Errno::OK);
    store->close().wait(sim.scope);
    kill();
    open();
    EXPECT_EQ(apply(kBlock, 2, 0, std::string(bytes, 'N')), Errno::OK);
    after.replace(0, bytes, bytes, 'N');
  }

  SimDisk& disk() { return machine().disk; }
  std::string lastFileIn(const char* directory) {
    auto files = disk().files();
    return *std::find_if(files.rbegin(), files.rend(),
                         [&](auto& name) { return name.find(directory) != std::string::npos; });
  }
  std::string contentsOf(const std::string& path) { return block::stringOf(disk().contents(path)); }
  void flipNewBytes(const char* directory) {
    auto path = lastFileIn(directory);
    ASSERT_TRUE(disk().flipBit(path, contentsOf(path).find("NNNNNNNN") + 3, 1));
  }
  void syncAndCutPower() {
    ASSERT_EQ(sync(), Errno::OK);
    powerCut();
  }
  bool isNamed() { return store->rolledBack() == RolledBackBlocks{{kBlock, {1, 1}}}; }

  const std::string before = std::string(1 << 20, 'o');
  std::string after;
};

TEST(Rollbacks, B3ASyncedOverwriteWithAFlippedBitStillCounts) {
  for (auto format : {Format::LMDB, Format::TREE}) {
    Overwritten w(1, 512 << 10, format);
    w.syncAndCutPower();
    w.flipNewBytes("/segments/");
    w.open();
    EXPECT_EQ(w.read(kBlock, 0, kUnitBytes).err(), Errno::CORRUPT);
    EXPECT_EQ(*w.read(kBlock, kUnitBytes, 600'000), w.after.substr(kUnitBytes, 600'000));
    EXPECT_EQ(w.store->condition().damages, 1U);
    EXPECT_TRUE(w.store->rolledBack().empty());
  }
}

TEST(Rollbacks, B3ASyncVouchesForNoWriteThatCameDuringIt) {
  const BlockId other(ChainId(5), 10);
  for (uint64_t seed = 0; seed < 20; ++seed) {
    Overwritten w(seed, 512 << 10);
    auto synced = w.store->sync().eagerlyEvaluate(nullptr);
    ASSERT_EQ(w.apply(other, 1, 0, "unsynced"), Errno::OK);
    ASSERT_EQ(synced.wait(w.sim.scope), Errno::OK);
    w.powerCut();
    w.open();
    EXPECT_TRUE(w.all(kBlock) == w.after);
    EXPECT_TRUE(w.store->find(other) == nullptr || w.all(other) == "unsynced") << seed;
  }
}

TEST(Rollbacks, B14NoFlippedBitInTheLogUndoesASyncedOverwriteSilently) {
  for (uint32_t bytes : {4096, 512 << 10}) {
    Overwritten w(1, bytes);
    w.syncAndCutPower();
    auto image = w.disk().copy();
    auto log = w.lastFileIn("/intents/");
    auto end = w.contentsOf(log).find_last_not_of('\0') + 8;
    size_t undone = 0;
    for (size_t at = 0; at < end; at += at < 48 || at + 140 > end ? 3 : 331) {
      w.powerCut();
      w.disk().putBack(image);
      ASSERT_TRUE(w.disk().flipBit(log, at, at % 8));
      w.open();
      bool isUndone = w.all(kBlock) != w.after;
      ASSERT_EQ(w.isNamed(), isUndone) << bytes << " " << at;
      ASSERT_FALSE(w.store->condition().hasLostUpdates);
      undone += isUndone;
    }
    EXPECT_GT(undone, 0U);
  }
}

TEST(Rollbacks, B14ALostSectorOfTheLastRecordIsReported) {
  for (auto damage : {SimDisk::Damage::ZEROED, SimDisk::Damage::UNREADABLE}) {
    for (uint64_t sector : {0, 1, 2}) {
      Overwritten w(1, 2 * kUnitBytes);
      w.syncAndCutPower();
      ASSERT_TRUE(w.disk().damage(w.lastFileIn("/intents/"), sector * kUnitBytes, damage));
      w.open();
      EXPECT_TRUE(w.all(kBlock) == w.before);
      EXPECT_TRUE(w.isNamed()) << sector;
    }
  }
}

TEST(Rollbacks, B14TheListOutlivesStartsAndTheConversionUntilItIsForgotten) {
  Overwritten w(0, kUnitBytes, Format::LMDB);
  w.syncAndCutPower();
  w.flipNewBytes("/intents/");
  w.open();
  w.powerCut();
  w.upgrade();
  w.awaitConversion();
  w.powerCut();
  w.open();
  EXPECT_TRUE(w.isNamed());
  w.store->forgetRolledBack({kBlock});
  EXPECT_TRUE(w.store->rolledBack().empty());
  w.sim.pass(40'000);
  w.powerCut();
  w.open();
  EXPECT_TRUE(w.store->rolledBack().empty());
}

TEST(Rollbacks, B14AWriteThatNoSyncHasCoveredIsNotReported) {
  // Only the log has reached the disk.
  Overwritten w(1, 512 << 10);
  ASSERT_EQ(kj::downcast<block::DiskBlockStore>(*w.store).parts().log.sync().wait(w.sim.scope),
            Errno::OK);
  w.flipNewBytes("/segments/");
  w.powerCut();
  w.open();
  EXPECT_TRUE(w.all(kBlock) == w.before);
  EXPECT_TRUE(w.store->rolledBack().empty());
}

TEST(Rollbacks, B14InTheLogOfAnOlderReleaseAnyUndoneWriteIsReported) {
  Overwritten w(0, 512 << 10, Format::LMDB);
  ASSERT_EQ(kj::downcast<block::DiskBlockStore>(*w.store).parts().log.sync().wait(w.sim.scope),
            Errno::OK);
  w.flipNewBytes("/segments/");
  w.powerCut();
  auto& index = w.disk().kvState("/store/index").durable;
  ASSERT_EQ(index.erase({static_cast<uint8_t>(block::kMetaTable), "rollbacks"}), 1U);
  w.open();
  EXPECT_TRUE(w.isNamed());
}

TEST(Rollbacks, B14ATornRecordIsNotReportedWhileTheMachineRemembersItsSyncs) {
  Overwritten w(1, kUnitBytes);
  w.kill();
  w.flipNewBytes("/intents/");
  w.open();
  EXPECT_TRUE(w.all(kBlock) == w.before);
  EXPECT_TRUE(w.store->rolledBack().empty());
}

}  // namespace
}  // namespace dfs::store_test
