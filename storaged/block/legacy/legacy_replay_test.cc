// Method: a store that was closed in format 3 gets the log and the segment that an older release leaves at a power cut.

#include "storaged/block/legacy/legacy_replay.h"

#include "tests/support/storaged/index_audit.h"
#include "tests/support/storaged/older_store.h"

namespace dfs::store_test {
namespace {

TEST(OlderFormat, B11APowerCutAtAnyStepOfTheFirstStartAndTheConversionLosesNothing) {
  const BlockId sparse(ChainId(5), 10), large(ChainId(6), 1);
  const std::string unit(kUnitBytes, 'b'), largeText(100 * kUnitBytes, 'l');
  OlderStore w;
  w.open(StoreUse::KEEP_LMDB);
  ASSERT_EQ(w.apply(sparse, 1, 2 << 20, "behind a hole"), Errno::OK);
  ASSERT_EQ(w.apply(large, 1, 0, largeText), Errno::OK);
  w.closeInFormat3();
  w.addIntent(OlderStore::kWrite, unit);
  w.addIntent(OlderStore::kBytes, unit);
  w.cutPowerWith(unit.substr(0, 512));

  auto& disk = w.machine().disk;
  std::vector<SimDisk::Copy> cuts;
  disk.onStep([&]() { cuts.push_back(disk.copy()); });
  w.open();
  w.awaitConversion();
  disk.onStep(nullptr);
  cuts.push_back(disk.copy());
  ASSERT_TRUE(cuts.back().kvs.empty()) << "the old index is deleted";

  auto expectWhole = [&]() {
    EXPECT_TRUE(w.all(kBlock) == unit + std::string(15 * kUnitBytes, 'a'));
    EXPECT_EQ(*w.read(sparse, (2 << 20) - 1, 100), std::string(1, 0) + "behind a hole");
    EXPECT_TRUE(w.all(large) == largeText);
    EXPECT_FALSE(w.isDoubtful());
    EXPECT_FALSE(w.store->condition().hasLostUpdates);
    EXPECT_EQ(w.store->condition().lastDamage, "");
  };
  for (size_t i = 0; i < cuts.size() && !HasFailure(); ++i) {
    SCOPED_TRACE(i);
    w.powerCut();
    disk.putBack(cuts[i]);
    w.open();
    expectWhole();
    w.awaitConversion();
    expectWhole();
    EXPECT_EQ(auditIndex(*w.store), "");
  }
}

TEST(OlderFormat, AStoreWithoutAClusterIsConvertedBeforeItCanJoinOne) {
  SimWorld sim(1);
  auto process = sim.machine("m").process("/store");
  writeOlderIdentity(sim, process->env, {{1, 2}, {}});
  auto store = sim.wait(openBlockStore(process->env, StoreUse::KEEP_LMDB));
  ASSERT_EQ(store->condition().format, kIntentLogFormat);
  store = nullptr;
  store = sim.wait(openBlockStore(process->env));
  EXPECT_EQ(store->condition().format, kStoreFormat);
  EXPECT_TRUE(sim.machine("m").disk.copy().kvs.empty());
}

TEST(OlderFormat, B12AnOlderCopyOfTheIndexIsKnownAsLostUpdates) {
  for (bool isFormat3 : {true, false}) {
    OlderStore w;
    auto stop = [&]() {
      isFormat3 ? w.closeInFormat3() : w.store->close().wait(w.sim.scope);
      w.kill();
    };
    w.open(StoreUse::KEEP_LMDB);
    EXPECT_FALSE(w.store->condition().hasLostUpdates);
    stop();
    auto earlier = w.machine().disk.copy();
    w.open(StoreUse::KEEP_LMDB);
    ASSERT_EQ(w.apply(kBlock, 2, 1 << 20, "fills a hole"), Errno::OK);
    stop();
    auto mixed = w.machine().disk.copy();
    mixed.kvs = earlier.kvs;
    w.machine().disk.putBack(mixed);
    w.open();
    EXPECT_TRUE(w.store->condition().hasLostUpdates) << isFormat3;
  }
}

TEST(OlderFormat, ATornUnitIsRestoredFromTheLog) {
  OlderStore w;
  std::string unit(kUnitBytes, 'b');
  w.addIntent(OlderStore::kWrite, unit);
  w.addIntent(OlderStore::kBytes, unit);
  w.crashWith(unit.substr(0, 512));
  EXPECT_FALSE(w.isDoubtful());
  EXPECT_EQ(w.all(kBlock), unit + std::string(15 * kUnitBytes, 'a'));
}

TEST(OlderFormat, AcceptingATornUnitMakesNoOtherBadOneGood) {
  // B4: what lies under no unsynced intent and does not match its sum is corrupt, and stays so.
  OlderStore w;
  ASSERT_TRUE(w.machine().disk.flipBit("/store/segments/64k-000000", 10 * kUnitBytes + 5, 3));
  w.addIntent(OlderStore::kWrite, std::string(kUnitBytes, 'b'));
  w.crashWith(std::string(512, 'b'));
  EXPECT_TRUE(w.isDoubtful());
  EXPECT_EQ(w.read(kBlock, 0, 100).err(), Errno::CORRUPT);
  w.store->accept(kBlock).wait(w.sim.scope);
  w.kill();
  w.open();
  EXPECT_FALSE(w.isDoubtful());
  EXPECT_EQ(*w.read(kBlock, 511, 2), "ba");
  EXPECT_EQ(w.read(kBlock, 10 * kUnitBytes, 100).err(), Errno::CORRUPT);
}

}  // namespace
}  // namespace dfs::store_test
