// Cold data under damage and loss: degraded reads, repair, healing and outdated stores.

#include "common/base/checksum.h"
#include "storaged/cold/cold_data.h"
#include "tests/sim/stripe_history.h"

namespace dfs {
namespace {

void rotFragment(StripeHistory& c, uint8_t position, size_t unit) {
  // Of the only block, once its replicas are punched: all data on that disk is the fragment's.
  auto oracle = c.oracle();
  for (const auto& one : oracle.blocks().at(c.block()).fragments) {
    if (one.label.position != position) continue;
    auto& disk = c.diskOf(one.store);
    for (auto& path : disk.files()) {
      if (path.find("/segments/") == std::string::npos || path.ends_with('/')) continue;
      auto sectors = disk.writtenSectors(path);
      if (!sectors.empty() && disk.flipBit(path, sectors.at(unit), 1)) return;
    }
  }
  FAIL() << "no such fragment";
}

TEST(StripeHistories, Z5ReadsWaitForStoresThatMayReturnAndFailOnceTheyAreRemoved) {
  StripeHistory c(6, {4, 2});
  auto others = c.otherHolders();
  c.killStore(others[0]);
  c.killStore(others[1]);
  EXPECT_TRUE(c.isIntact());
  c.killStore(others[2]);
  kj::Promise<std::string> read = c.reading(0, StripeHistory::kBlock);
  c.pass(40'000);
  EXPECT_FALSE(read.poll(c.world.scope));
  EXPECT_FALSE(c.reports("FILES_DAMAGED"));
  c.startStore(others[0]);
  EXPECT_TRUE(c.get(kj::mv(read)) == c.expected);

  c.destroy({others[0], others[1], others[2]});
  EXPECT_EQ(c.contents(), "io");
  EXPECT_TRUE(c.eventually([&]() { return c.reports("FILES_DAMAGED"); }, 20'000));
  EXPECT_EQ(c.overwrite(0, StripeHistory::kBlock), Errno::OK);
  EXPECT_TRUE(c.isIntact());
  EXPECT_TRUE(c.settles()) << c.oracle().unsettled();
}

TEST(StripeHistories, Z5DamageInAllFragmentsIsRepairedIfItIsInDifferentChunks) {
  StripeHistory c(3, {2, 1});
  c.pass(5000);
  for (uint8_t position : {0, 1, 2}) rotFragment(c, position, 3 + position);
  EXPECT_TRUE(c.isIntact());
  c.expectClean();
}

TEST(StripeHistories, Z5DamageInAllFragmentsOfOneChunkIsRepairedIfItIsInDifferentUnits) {
  auto shape = StripeHistory::shapeWith(3);
  shape.blockBytes = kBlockBytes;
  StripeHistory c(shape, 1);
  c.makeCold({2, 1});
  c.pass(5000);
  for (uint8_t position : {0, 1, 2}) rotFragment(c, position, 1 + 5 * position);
  EXPECT_TRUE(c.isIntact());
  c.expectClean();
}

TEST(StripeHistories, H1ARepairKeepsFragmentsInDistinctZones) {
  auto shape = StripeHistory::shapeWith(6);
  shape.zones = 3;
  StripeHistory c(shape, 12);
  c.makeCold({2, 1});
  c.destroy({c.otherHolders().at(0)});
  EXPECT_TRUE(c.settles());
  for (const auto& [id, form] : storedForms(c)) EXPECT_EQ(form.survives.zones, 1);
}

TEST(ToleranceOracle, CountsAServingStoreThatHasNotHeardOfTheLatestEpoch) {
  StripeHistory c(StripeHistory::shapeWith(3), 1);
  auto block = c.block();
  auto stores = c.chainStores();
  auto epochAt = [&](uint32_t i) { return c.store(i).cold()->parts.keeper.epochOf(block.chain()); };
  c.setRule({{2, 1}, 0});  // the chain gets a stripe, and so a new epoch
  for (int step = 0; epochAt(stores.at(0)) == epochAt(stores.at(1)); ++step) {
    ASSERT_LT(step, 10'000'000);
    c.world.time.timer.afterDelay(10 * kj::MICROSECONDS).wait(c.world.scope);
  }
  EXPECT_EQ(storedForms(c).at(block).survives.disks, 1);
}

TEST(StripeHistories, Z8AScrubRepairsParity) {
  StripeHistory c(3, {2, 1});
  c.pass(5000);
  rotFragment(c, 2, 5);
  EXPECT_FALSE(c.fsck().empty());
  for (uint32_t i = 0; i < 3; ++i) ASSERT_TRUE(c.done(1000, c.commands.scrub(i)));
  c.pass(5000);
  c.expectClean();
}

TEST(StripeHistories, Z6ALostChunkStaysAnErrorAndCostsNoOther) {
  StripeHistory c(3, {2, 1});
  c.pass(5000);
  for (uint8_t position : {0, 2}) rotFragment(c, position, 0);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(c.get<std::string>(c.reading(0, kUnitBytes)), "io");
    EXPECT_TRUE(c.get<std::string>(c.reading(kUnitBytes, StripeHistory::kBlock)) ==
                c.expected.substr(kUnitBytes));
    EXPECT_EQ(c.overwrite(50'000, 10), Errno::OK);
  }
}

TEST(StripeHistories, Z9DataSurvivesTheLossOfAnyTwoMachinesWithTwoReplicas) {
  for (uint32_t first = 0; first < 4; ++first) {
    for (uint32_t second = 0; second < first; ++second) {
      SCOPED_TRACE(std::to_string(first) + " and " + std::to_string(second));
      StripeHistory c(4, {2, 2}, 3);
      c.destroy({first, second});
      EXPECT_TRUE(c.isIntact());
      c.startAll();
      c.expectClean();
    }
  }
}

TEST(StripeHistories, Z9OverwrittenBytesDoNotComeBackFromStoresThatMissedTheWrite) {
  StripeHistory c(4, {2, 2});
  auto chain = c.chainStores(), others = c.otherHolders();
  for (auto i : others) c.killStore(i);
  EXPECT_EQ(c.overwrite(100, 100), Errno::OK);
  for (auto i : chain) c.killStore(i);
  for (auto i : others) c.startStore(i);
  c.destroy(chain);
  EXPECT_EQ(c.contents(), "io");
}

TEST(StripeHistories, Z9AnOutdatedMemberTakesTheNewerManifest) {
  StripeHistory c(StripeHistory::shapeWith(4), 1);
  auto chain = c.chainStores();
  auto older = c.diskOf(chain[0]).copy();
  c.loseMemoryAndComeBack(chain[0]);
  ASSERT_EQ(c.overwrite(100, 100), Errno::OK);
  c.makeCold({2, 2});
  c.powerCutStore(chain[0]);
  c.destroy({chain[1]});
  c.diskOf(chain[0]).putBack(older);
  c.startStore(chain[0]);
  c.pass(5000);
  ASSERT_EQ(c.get<Errno>(c.commands.giveUpDisk(c.storeName(chain[0]))), Errno::OK);
  EXPECT_TRUE(c.isIntact());
}

TEST(StripeHistories, Z8LostAndDrainedStoresAreReplaced) {
  StripeHistory c(5, {2, 1}, 8);
  c.killStore(0);
  EXPECT_TRUE(c.settles()) << c.oracle().unsettled();
  ASSERT_EQ(c.get<Errno>(c.commands.order(1, schema::Admin::Order::DRAIN)), Errno::OK);
  EXPECT_TRUE(c.eventually([&]() { return c.store(1).store().blockCount() == 0; }));
  EXPECT_TRUE(c.settles()) << c.oracle().unsettled();
  c.startStore(0);  // with fragments that others have now
  c.expectClean();
}

TEST(StripeHistories, Z8HealingUsesTheRoomThatConversionsLeave) {
  auto shape = StripeHistory::shapeWith(4);
  shape.storeDiskBytes = kHeadroomBytes / 8;
  StripeHistory c(shape, 1);
  c.makeCold({2, 1});
  for (uint32_t i = 0; i < 4; ++i) {
    auto other = c.diskOf(i).open("/other");
    auto filler = c.get(other->open("filler", OpenMode::CREATE));
    auto bytes = shape.storeDiskBytes / 100 * 88 - c.diskOf(i).usedBytes();
    ASSERT_EQ(c.get((*filler)->allocate(0, bytes)), Errno::OK);
  }
  c.pass(2000);
  c.killStore(c.otherHolders().at(0));
  EXPECT_TRUE(c.settles()) << c.oracle().unsettled();
}

TEST(StripeHistories, Z8RestoredMetadataFindsStripesThatWereMadeOrMovedSince) {
  for (bool wasCold : {false, true}) {
    StripeHistory c(StripeHistory::shapeWith(5), 6);
    if (wasCold) c.makeCold({2, 1});
    c.killNames();
    auto backup = c.machineOf("names").disk.copy();
    c.startNames();
    ASSERT_TRUE(c.waitHealthy(60'000));
    c.makeCold({2, 1});
    for (uint32_t i : {0, 1}) {
      ASSERT_EQ(c.get<Errno>(c.commands.order(i, schema::Admin::Order::DRAIN)), Errno::OK);
      ASSERT_TRUE(c.eventually([&]() { return c.store(i).store().blockCount() == 0; }));
    }
    c.killNames();
    c.machineOf("names").disk.putBack(backup);
    c.startNames();
    c.pass(15'000);
    EXPECT_TRUE(c.isIntact());
    EXPECT_EQ(c.overwrite(5, 5), Errno::OK);
    c.expectClean();
  }
}

TEST(StripeHistories, C11AnOlderDiskIsNotTakenForTheOneWithTheLastFragments) {
  StripeHistory c(StripeHistory::shapeWith(4), 1);
  std::vector<SimDisk::Copy> older;
  for (uint32_t i = 0; i < 4; ++i) {
    older.push_back(c.diskOf(i).copy());
    c.loseMemoryAndComeBack(i);
  }
  c.makeCold({3, 1});
  auto others = c.otherHolders();
  c.destroy({others[0]});
  ASSERT_TRUE(c.eventually([&]() { return !c.reports("STRIPES_UNCHECKED"); }));
  c.pass(20'000);
  auto& disk = c.diskOf(others[1]);
  c.powerCutStore(others[1]);
  auto newer = disk.copy();
  disk.putBack(older[others[1]]);
  c.startStore(others[1]);
  kj::Promise<Errno> written = c.overwriting(0, kUnitBytes);
  c.pass(15'000);
  EXPECT_FALSE(written.poll(c.world.scope));
  EXPECT_TRUE(c.reports("STORE_DISK_OLDER"));
  c.powerCutStore(others[1]);
  disk.putBack(newer);
  c.startStore(others[1]);
  EXPECT_EQ(c.get(kj::mv(written)), Errno::OK);
  EXPECT_TRUE(c.isIntact());
}

TEST(StripeHistories, Z9AnOlderDiskThatIsAdmittedRevivesNothing) {
  StripeHistory c(4, {2, 2});
  auto chain = c.chainStores(), others = c.otherHolders();
  std::map<uint32_t, SimDisk::Copy> older;
  for (auto i : others) {
    older[i] = c.diskOf(i).copy();
    c.loseMemoryAndComeBack(i);
  }
  ASSERT_EQ(c.overwrite(100, 100), Errno::OK);
  for (uint32_t i = 0; i < 4; ++i) c.powerCutStore(i);
  c.pass(5000);
  for (auto i : others) {
    c.diskOf(i).putBack(older[i]);
    c.startStore(i);
    c.pass(3000);
    c.get<Errno>(c.commands.giveUpDisk(c.storeName(i)));
  }
  c.destroy(chain);
  EXPECT_EQ(c.contents(), "io");
}

TEST(StripeHistories, Z5AFullLinkCausesNoDecoding) {
  StripeHistory c(3, {2, 1}, 24);
  for (uint32_t i = 0; i < 3; ++i)
    c.world.network.setFault(c.storeName(i), PortFault{.bytesPerSec = 200'000});
  EXPECT_TRUE(c.isIntact());
  for (uint32_t i = 0; i < 3; ++i) EXPECT_EQ(c.store(i).cold()->reader.decodedBytes(), 0U);
}

}  // namespace
}  // namespace dfs
