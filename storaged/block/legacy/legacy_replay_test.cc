// Method: a store that was closed in format 3 gets the log and the segment that an older release leaves at a power cut.

#include "storaged/block/legacy/legacy_replay.h"

#include "tests/support/storaged/older_store.h"

namespace dfs::store_test {
namespace {

TEST(OlderFormat, IsLeftByACleanStopUntilTheUpgradeIsFinal) {
  OlderStore w;
  w.open();
  ASSERT_EQ(w.apply(kBlock, 2, 2 << 20, std::string(1 << 20, 'b')), Errno::OK);
  ASSERT_EQ(w.apply(kBlock, 3, 2 << 20, std::string(1 << 19, 'c')), Errno::OK);
  w.stop();
  EXPECT_EQ(w.meta.format, 3U);
  EXPECT_EQ(w.record.size(), 48U);
  w.open();
  EXPECT_EQ(*w.read(kBlock, (5 << 19) - 1, 2), "cb");
  w.store->finalizeFormat();
  w.stop();
  EXPECT_EQ(w.meta.format, kIntentLogFormat);
}

TEST(OlderFormat, B12AnOlderCopyOfTheIndexIsKnownAsLostUpdates) {
  for (bool isFinal : {false, true}) {
    OlderStore w;
    w.open();
    EXPECT_FALSE(w.store->condition().hasLostUpdates);
    if (isFinal) w.store->finalizeFormat();
    w.stop();
    auto earlier = w.machine().disk.copy();
    w.open();
    ASSERT_EQ(w.apply(kBlock, 2, 1 << 20, "fills a hole"), Errno::OK);
    w.stop();
    w.kill();
    auto mixed = w.machine().disk.copy();
    mixed.kvs = earlier.kvs;
    w.machine().disk.putBack(mixed);
    w.open();
    EXPECT_TRUE(w.store->condition().hasLostUpdates) << isFinal;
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
