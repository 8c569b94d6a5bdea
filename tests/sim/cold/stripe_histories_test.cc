// Cold data: conversions to fragments and back, and the space that they take and return.

#include "common/base/checksum.h"
#include "storaged/cold/cold_data.h"
#include "tests/sim/stripe_history.h"

namespace dfs {
namespace {

TEST(StripeHistories, Z4FullBlocksTakeTheirCodesSpaceAndGiveItBack) {
  for (ErasureCode code : {ErasureCode{4, 2}, {2, 1}}) {
    auto shape = StripeHistory::shapeWith(code.width());
    shape.blockBytes = kBlockBytes;
    StripeHistory c(shape, 1);
    c.makeCold(code);
    EXPECT_TRUE(c.eventually([&]() { return c.dataBytes() == kBlockBytes * 3 / 2; }, 5000));
    EXPECT_TRUE(c.isIntact());
    c.setRule({});
    EXPECT_TRUE(c.eventually([&]() { return c.oracle().fragments() == 0; }));
    EXPECT_TRUE(c.isIntact());
    c.makeCold(code);
    EXPECT_EQ(c.get(c.vfs(0).unlink(kRootInode, "f", {})), Errno::OK);
    for (uint32_t i : {0, 1}) EXPECT_TRUE(c.done(10'000, c.vfs(i).detach()));
    EXPECT_TRUE(c.eventually([&]() { return c.dataBytes() == 0; }, 30'000)) << c.dataBytes();
  }
}

TEST(StripeHistories, Z7SmallFragmentsReturnTheirSpaceInTimeAfterARecentCheckpoint) {
  StripeHistory c(3, {2, 1}, 2);
  c.pass(60'000);
  for (uint64_t size : {StripeHistory::kBlock, 0U}) {  // the first deletion causes that checkpoint
    SetAttr set{.size = true, .to = {.size = size}};
    EXPECT_TRUE(c.get(c.vfs(0).setattr(c.file, set, nullptr, {})).ok());
    c.pass(4000);
  }
  EXPECT_TRUE(c.eventually([&]() { return c.dataBytes() == 0; }, 26'000)) << c.dataBytes();
}

TEST(StripeHistories, Z1AConversionIsNoWrite) {
  StripeHistory c(StripeHistory::shapeWith(3), 1);
  auto state = [&]() {
    return KJ_ASSERT_NONNULL(c.store(c.chainStores()[0]).store().find(c.block()));
  };
  auto before = state();
  c.makeCold({2, 1});
  c.setRule({});
  ASSERT_TRUE(c.eventually([&]() { return c.oracle().fragments() == 0; }));
  EXPECT_EQ(state().at.epoch, before.at.epoch);
  EXPECT_EQ(state().request, before.request);
}

TEST(StripeHistories, Z1ManifestsAndLabelsSurviveTheLossOfAnIndexFileOnEveryStore) {
  StripeHistory c(3, {2, 1}, 3);
  for (uint32_t i = 0; i < 3; ++i) {
    c.stopStore(i);
    auto files = c.diskOf(i).files();
    auto path = std::ranges::find_if(files, [](auto& one) { return one.ends_with("/tree-a"); });
    ASSERT_NE(path, files.end());
    for (auto offset : c.diskOf(i).writtenSectors(*path))
      c.diskOf(i).flipBit(*path, offset + 20, 1);
  }
  c.startAll();
  c.expectClean();
}

TEST(StripeHistories, Z2LateAndWrongCallsChangeNothing) {
  StripeHistory c(3, {2, 1});
  auto fragment = c.oracle().blocks().at(c.block()).fragments.at(0);
  auto manifest = fragment.label.manifest;
  auto& keeper = c.store(fragment.store).cold()->parts.keeper;
  auto epoch = keeper.epochOf(c.block().chain());
  auto connection = c.get<kj::Own<Connection>>(c.dialTo(c.storeName(fragment.store) + ":7401"));
  auto door = connection->bootstrap().castAs<schema::StoreDoor>();
  auto member = door.fragmentsRequest().send().getFragments();
  auto send = [&](auto request, uint64_t inEpoch, uint64_t sequence) {
    keeper.fillContext(request.initAt(), inEpoch);
    request.setSequence(sequence);
    return c.get(request.send().then([](auto&& answer) { return answer.getErr(); }));
  };
  auto removal = [&]() {
    auto request = member.removeRequest();
    refToWire(FragmentRef::of(manifest, fragment.label.position), request.initRefs(1)[0]);
    return request;
  };
  std::string bytes(manifest.fragmentBytes(), 'x');
  auto upload = [&]() {
    auto target = member.uploadRequest().send().getUpload();
    auto append = target.appendRequest();
    append.setData(labelToWire(bytes));
    EXPECT_TRUE(c.done(1000, append.send().ignoreResult()));
    auto request = target.finishRequest();
    request.setManifest(labelToWire(manifest.encode()));
    request.setPosition(fragment.label.position);
    return request;
  };
  EXPECT_EQ(send(removal(), epoch, 1), Errno::STALE);
  EXPECT_EQ(send(removal(), epoch - 1, 100), Errno::WRONG_EPOCH);
  EXPECT_EQ(send(upload(), epoch, 101), Errno::CORRUPT);
  manifest.fragmentSums[fragment.label.position] = checksum(labelToWire(bytes));
  EXPECT_EQ(send(upload(), epoch, 102), Errno::BUSY);
  EXPECT_EQ(send(removal(), epoch, 103), Errno::OK);  // of a fragment that is not there
  manifest.length = 0;
  EXPECT_EQ(send(upload(), epoch, 104), Errno::INVAL);
  EXPECT_EQ(c.oracle().unsettled(), "");
  EXPECT_TRUE(c.isIntact());
}

TEST(StripeHistories, Z7AWriteDuringTheEncodingWinsAndPassesTheTag) {
  StripeHistory c(3, {2, 1});
  auto& slow = c.diskOf(c.otherHolders().at(0));
  ASSERT_EQ(c.overwrite(0, 1), Errno::OK);
  ASSERT_TRUE(c.settles());
  slow.setDelayUs(5, 60, 900'000, 900'000);
  auto isUnderWay = [&]() {
    if (c.oracle().fragments() == 0) convertAtHead(c, c.block(), {2, 1});
    return c.oracle().fragments() != 0;
  };
  c.pass(10'000);
  ASSERT_TRUE(c.eventually(isUnderWay));
  auto tag = c.oracle().blocks().at(c.block()).fragments[0].label.manifest.tag;
  ASSERT_EQ(c.overwrite(0, 100), Errno::OK);
  EXPECT_TRUE(c.eventually([&]() { return c.oracle().fragments() == 0; }, 10'000));
  EXPECT_TRUE(older(tag, c.oracle().blocks().at(c.block()).replicas.at(0).state.at));
  EXPECT_TRUE(c.isIntact());
}

TEST(StripeHistories, Z7FragmentsWaitForTheSyncOfAMemberOutsideTheStripe) {
  auto shape = StripeHistory::shapeWith(5);
  shape.classes = {StorageClass::SSD, StorageClass::SSD, StorageClass::HDD, StorageClass::HDD,
                   StorageClass::HDD};
  StripeHistory c(shape, 1);
  c.makeCold({2, 1});
  ASSERT_EQ(c.otherHolders().size(), 3U);
  auto tail = c.chainStores().at(1);
  convertAtHead(c, c.block(), {});
  c.diskOf(tail).setDelayUs(5, 60, 2'000'000, 2'000'000);
  ASSERT_TRUE(c.eventually([&]() { return c.oracle().fragments() < 3; }));
  EXPECT_FALSE(c.store(tail).store().unsynced(c.block()));
}

TEST(StripeHistories, Z7FragmentsStayUntilAllMembersHaveSyncedTheReplicas) {
  StripeHistory c(3, {2, 1});
  auto chain = c.chainStores();
  convertAtHead(c, c.block(), {});
  c.diskOf(chain[1]).setDelayUs(5, 60, 2'000'000, 2'000'000);
  ASSERT_TRUE(c.eventually([&]() { return c.oracle().fragments() < 3; }));
  for (auto i : chain) EXPECT_FALSE(c.store(i).store().unsynced(c.block()));
  c.diskOf(chain[1]).setDelayUs(5, 60, 100, 3000);

  c.makeCold({2, 1});
  c.killStore(chain[1]);
  ASSERT_EQ(c.overwrite(0, 1), Errno::OK);
  c.pass(5000);
  EXPECT_EQ(c.oracle().fragments(), 2U);
}

TEST(StripeHistories, Z7ARestartListsOnlyWhatHasChangedAndTheMemoIsOnlyACache) {
  auto shape = StripeHistory::shapeWith(3);
  shape.blockBytes = 4 * kUnitBytes;
  StripeHistory c(shape, 0);
  for (int i = 0; i < 200; ++i)
    ASSERT_EQ(c.overwrite(c.expected.size(), StripeHistory::kBlock), Errno::OK);
  c.makeCold({2, 1});
  c.pass(30'000);
  auto readsOfRestart = [&c](bool damagesMemo) {
    c.stopStore(2);
    for (const auto& path : c.diskOf(2).files()) {
      if (damagesMemo && path.ends_with("/fragment-memo")) c.diskOf(2).flipBit(path, 30, 1);
    }
    auto before = c.diskOf(2).readCount();
    c.startStore(2);
    EXPECT_TRUE(c.waitHealthy(60'000));
    c.pass(30'000);
    return c.diskOf(2).readCount() - before;
  };
  readsOfRestart(false);  // which replays the log
  auto usual = readsOfRestart(false);
  EXPECT_GT(readsOfRestart(true), usual * 3 / 2);
  EXPECT_LT(readsOfRestart(false), usual * 5 / 4);
  c.expectClean();
}

TEST(StripeHistories, Z7AStoreThatWasAwayDeletesWhatWasFreedOrOverwritten) {
  StripeHistory c(3, {2, 1}, 6);
  c.killStore(2);
  EXPECT_EQ(c.overwrite(0, 1), Errno::OK);
  c.expected.resize(StripeHistory::kBlock + 5000);
  SetAttr set{.size = true, .to = {.size = c.expected.size()}};
  EXPECT_TRUE(c.get(c.vfs(0).setattr(c.file, set, nullptr, {})).ok());
  c.pass(30'000);
  c.startStore(2);
  c.expectClean();
  EXPECT_EQ(c.oracle().fragments(), 0U);
}

TEST(StripeHistories, Z7AFreedBlockThatAnOutdatedMemberBringsBackHoldsUpNoDrain) {
  StripeHistory c(4, {2, 2});
  auto chain = c.chainStores();
  c.killStore(chain[0]);
  EXPECT_TRUE(c.get(c.vfs(0).setattr(c.file, {.size = true}, nullptr, {})).ok());
  ASSERT_TRUE(c.eventually([&]() { return c.oracle().fragments() == 0; }));
  c.pass(1000);
  c.killStore(chain[1]);
  c.startStore(chain[0]);
  c.destroy({chain[1]});
  EXPECT_TRUE(c.eventually([&]() { return c.oracle().fragments() == 0; }, 30'000));
  ASSERT_EQ(c.get<Errno>(c.commands.order(chain[0], schema::Admin::Order::DRAIN)), Errno::OK);
  EXPECT_TRUE(c.eventually([&]() { return c.reports("STORE_DRAINED"); }));
  EXPECT_FALSE(c.reports("STRIPES_DEGRADED"));
}

TEST(StripeHistories, Z3ReplicasReturnToAShortChainIfTheySurviveAsMuch) {
  auto shape = StripeHistory::shapeWith(3);
  shape.replicas = 3;
  StripeHistory c(shape, 1);
  c.makeCold({2, 1});
  c.destroy({2});
  c.setRule({});
  EXPECT_TRUE(c.eventually([&]() { return c.oracle().fragments() == 0; }));
  c.killStore(0);
  EXPECT_TRUE(c.isIntact());
}

TEST(StripeHistories, Z3ReplicasDoNotReturnToAShortChainIfTheySurviveLess) {
  auto shape = StripeHistory::shapeWith(5);
  shape.classes.assign(5, StorageClass::HDD);
  shape.classes[0] = shape.classes[1] = StorageClass::SSD;
  StripeHistory c(shape, 0);
  ASSERT_EQ(c.get(c.vfs(0).policies().set(kRootInode, StoragePolicy{StorageClass::SSD},
                                          std::nullopt, {})),
            Errno::OK);
  ASSERT_EQ(c.overwrite(0, StripeHistory::kBlock), Errno::OK);
  c.makeCold({2, 1});
  c.destroy({0});
  c.setRule({});
  for (int second = 0; second < 30; ++second) {
    c.pass(1000);
    auto block = c.oracle().blocks().at(c.block());
    EXPECT_TRUE(block.fragments.size() == 3 || block.replicas.size() == 2);
  }
}

TEST(StripeHistories, Z4AFullClusterConverts) {
  auto shape = StripeHistory::shapeWith(3);
  shape.storeDiskBytes = 64U << 20;
  StripeHistory c(shape, 24);
  for (uint32_t i = 0; i < 3; ++i)
    c.diskOf(i).setCapacity(c.diskOf(i).usedBytes() + c.store(i).store().reserveBytes());
  c.pass(2000);
  ASSERT_EQ(c.overwrite(c.expected.size(), StripeHistory::kBlock), Errno::NO_SPACE);
  c.makeCold({2, 1});
  EXPECT_TRUE(c.isIntact());
}

TEST(StripeHistories, Z3ReplicasReturnOnlyWhileNoHistoryWouldExpireForThem) {
  auto shape = StripeHistory::shapeWith(3);
  shape.storeDiskBytes = kHeadroomBytes / 8;
  StripeHistory c(shape, 1);
  c.makeCold({2, 1});
  for (auto store : c.chainStores()) {
    auto& disk = c.diskOf(store);
    disk.setCapacity(disk.usedBytes() * 9 / 8);
    c.pass(2000);
    c.setRule({});
    c.pass(10'000);
    EXPECT_EQ(c.oracle().coldBlocks(), 1U);
    EXPECT_TRUE(c.reports("some stores are full"));
    c.setRule({{2, 1}, 0});
    disk.setCapacity(shape.storeDiskBytes);
  }
  c.setRule({});
  EXPECT_TRUE(c.eventually([&]() { return c.oracle().fragments() == 0; }));
}

TEST(StripeHistories, Z3AChangeOfCodeThatCannotFinishLeavesTheOtherBlocksCold) {
  for (ErasureCode code : {ErasureCode{3, 1}, {2, 2}}) {  // takes less space, and more
    auto shape = StripeHistory::shapeWith(6);
    shape.storeDiskBytes = kHeadroomBytes / 8;
    shape.classes.assign(6, StorageClass::HDD);
    shape.classes[0] = shape.classes[1] = StorageClass::SSD;
    StripeHistory c(shape, 1);
    auto fast = StoragePolicy{StorageClass::SSD};
    ASSERT_EQ(c.get(c.vfs(0).policies().set(kRootInode, fast, std::nullopt, {})), Errno::OK);
    for (int i = 1; i < 64; ++i)
      ASSERT_EQ(c.overwrite(c.expected.size(), StripeHistory::kBlock), Errno::OK);
    std::set<ChainId> chains;
    for (auto& row : c.blocksOf(c.file)) chains.insert(row.block.chain());
    c.makeCold({2, 1});
    c.setRule({code, 0});
    ASSERT_TRUE(c.eventually([&]() { return c.oracle().fragments() > size_t{64} * 3; }));
    c.diskOf(5).setCapacity(c.diskOf(5).usedBytes());
    c.pass(60'000);
    EXPECT_GE(c.oracle().coldBlocks() + chains.size(), 64U);
    c.diskOf(5).setCapacity(shape.storeDiskBytes);
    EXPECT_TRUE(c.eventually([&]() { return c.oracle().fragments() == size_t{64} * 4; }));
    EXPECT_TRUE(c.isIntact());
  }
}

TEST(StripeHistories, Z6ATruncationTakesNoMoreSpaceAndItsTailStaysGone) {
  StripeHistory c(3, {2, 1});
  for (uint64_t size : {StripeHistory::kBlock - 10'000, StripeHistory::kBlock}) {
    c.expected.resize(size);
    SetAttr set{.size = true, .to = {.size = size}};
    EXPECT_TRUE(c.get(c.vfs(0).setattr(c.file, set, nullptr, {})).ok());
    c.pass(20'000);
    EXPECT_EQ(c.dataBytes(), StripeHistory::kBlock * 3 / 2);
    EXPECT_TRUE(c.isIntact());
  }
  EXPECT_EQ(c.overwrite(StripeHistory::kBlock - 1, 1), Errno::OK);
  c.expectClean();
}

TEST(StripeHistories, Z6ATrimCountsThePaddingOfFragments) {
  // Two replicas of 6 units take less than the fragments of 7, but more than 7 * 5 / 3.
  constexpr size_t kLength = size_t{7} * kUnitBytes, kKept = size_t{6} * kUnitBytes;
  StripeHistory c(StripeHistory::shapeWith(5), 0);
  ASSERT_EQ(c.overwrite(0, kLength), Errno::OK);
  c.makeCold({3, 2});
  ASSERT_TRUE(c.eventually([&]() { return c.dataBytes() <= size_t{15} * kUnitBytes; }));
  ASSERT_EQ(c.oracle().coldBlocks(), 1U);
  ASSERT_GT(c.dataBytes(), 2 * kKept);

  c.expected.resize(kKept);
  SetAttr set{.size = true, .to = {.size = kKept}};
  ASSERT_TRUE(c.get(c.vfs(0).setattr(c.file, set, nullptr, {})).ok());
  EXPECT_TRUE(c.eventually([&]() { return c.dataBytes() == 2 * kKept; }, 30'000)) << c.dataBytes();
  EXPECT_TRUE(c.isIntact());
}

}  // namespace
}  // namespace dfs
