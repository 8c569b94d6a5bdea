// J1 to J3: clusters with SSDs and hard disks, and no configuration.

#include "tests/sim/mixed_history.h"

namespace dfs {
namespace {

using Layouts = std::set<std::string>;

TEST(ClassHistories, J3SmallFilesGoToSsdsAndLargeOnesToHardDisks) {
  MixedHistory c;
  EXPECT_EQ(c.whereAre(c.putMany(kRootInode, 20)), Layouts{"ss"});
  EXPECT_EQ(c.whereAre(c.putMany(kRootInode, 10, c.kLarge)), Layouts{"hh"});
  EXPECT_EQ(c.whereIs(c.put(kRootInode, "largest small", kSmallFileBytes)), "ss");
  EXPECT_EQ(c.whereIs(c.put(kRootInode, "smallest large", kSmallFileBytes + 1)), "hh");
  EXPECT_EQ(c.whereIs(c.put(kRootInode, "blocks", kBlockBytes + 1)), "hh hh");
  c.expectHealed();
  c.pass(15'000);
  EXPECT_EQ(c.fsck(), MixedHistory::Problems());
}

TEST(ClassHistories, J3AFileThatOutgrowsTheSsdsSurvivesAPowerCutOfOneStore) {
  for (uint32_t store = 0; store < 2; ++store) {
    MixedHistory c;
    std::vector<Vfs::Created> files;
    for (int i = 0; i < 6; ++i) {
      files.push_back(c.begin(kRootInode, std::to_string(i)));
      ASSERT_EQ(c.grow(files.back(), c.kSmall), Errno::OK);
    }
    ASSERT_EQ(c.grow(files[0], c.kLarge), Errno::OK);
    c.powerCutStore(store);
    for (auto& file : files) ASSERT_EQ(c.grow(file, c.kLarge), Errno::OK);
    c.startStore(store);
    for (auto& file : files) c.finish(file);
    c.expectHealed();
  }
}

TEST(ClassHistories, J3OneSsdHostDoesNotGetBothReplicas) {
  auto shape = MixedHistory::hybrid();
  shape.classes = {StorageClass::SSD, StorageClass::SSD, StorageClass::HDD,
                   StorageClass::HDD, StorageClass::HDD, StorageClass::HDD};
  MixedHistory c(shape);
  EXPECT_FALSE(c.whereAre(c.putMany(kRootInode, 30)).contains("ss"));
  c.expectHealed();
  StoragePolicy onSsds{c.kSsd, 0};
  EXPECT_EQ(c.get(c.vfs(0).policies().set(kRootInode, onSsds, std::nullopt, {})), Errno::RANGE);
}

TEST(ClassHistories, J3EitherClassSpillsButAnExplicitOneDoesNot) {
  for (auto full : {StorageClass::SSD, StorageClass::HDD}) {
    SCOPED_TRACE(className(full));
    auto shape = MixedHistory::hybrid();
    shape.storeDiskBytes = kHeadroomBytes / 2;
    MixedHistory c(shape);
    auto pinned = c.mkdirWith("pinned", {full, 0});
    for (auto bytes : {c.kSmall, c.kLarge}) {  // so that the client has block ids of both classes
      c.putMany(kRootInode, 2, bytes);
      c.putMany(pinned, 1, bytes);
    }
    c.fillDisks(full);
    for (auto bytes : {c.kSmall, c.kLarge}) {
      EXPECT_EQ(c.whereAre(c.putMany(kRootInode, 5, bytes)), Layouts{full == c.kSsd ? "hh" : "ss"});
    }
    EXPECT_TRUE(c.says("CLASS_FULL"));
    EXPECT_EQ(c.get(c.vfs(0).statfs(pinned))->bytesFree, 0U);
    EXPECT_GT(c.get(c.vfs(0).statfs(kRootInode))->bytesFree, kHeadroomBytes / 2);
    auto refused = c.begin(pinned, "refused");
    EXPECT_EQ(c.grow(refused, c.kLarge), Errno::NO_SPACE);

    for (uint32_t i = 0; i < c.stores(); ++i)
      c.machineOf(c.storeName(i)).disk.setCapacity(shape.storeDiskBytes);
    c.pass(3'000);
    EXPECT_EQ(c.grow(refused, c.kLarge), Errno::OK);
    EXPECT_EQ(c.whereIs(c.finish(refused)), full == c.kSsd ? "ss" : "hh");
    EXPECT_FALSE(c.says("CLASS_FULL"));
    c.expectHealed();
  }
}

TEST(ClassHistories, J3RoomyHardDisksAcknowledgeNoWriteToFullSsds) {
  // A roomy cluster answers writes before a store has them.
  auto shape = MixedHistory::hybrid();
  shape.ssdDiskBytes = 256U << 20;
  MixedHistory c(shape);
  auto pinned = c.mkdirWith("pinned", {c.kSsd, 0});
  c.putMany(pinned, 2);
  c.putMany(kRootInode, 2, c.kLarge);
  c.fillDisks(c.kSsd);
  auto refused = c.begin(pinned, "refused");
  EXPECT_EQ(c.grow(refused, c.kLarge), Errno::NO_SPACE);
  c.finish(refused);
  c.putMany(kRootInode, 5);
  c.expectHealed();
}

struct Watched : MixedHistory {
  using MixedHistory::MixedHistory;

  void expectHealsWithoutLack(const std::vector<InodeId>& files) {
    // Every 100 ms, each block is on two hosts.
    for (int i = 0; i < 2400 && (i < 100 || !oracle.wrongReplicas().empty()); ++i) {
      pass(100);
      for (auto block : blocks(files)) {
        std::set<std::string> hosts;
        for (auto store : storesWith(block)) hosts.insert(hostOf(store));
        ASSERT_GE(hosts.size(), 2U) << block.value;
      }
    }
    expectHealed();
  }
  std::vector<BlockId> blocks(const std::vector<InodeId>& files) {
    std::vector<BlockId> all;
    for (auto file : files) {
      auto rows = member(0)->queries().rows(file, 0, 100, 100);
      for (auto& row : *rows) all.push_back(row.block);
    }
    return all;
  }
  std::vector<std::vector<uint32_t>> holders(const std::vector<InodeId>& files) {
    std::vector<std::vector<uint32_t>> all;
    for (auto block : blocks(files)) all.push_back(storesWith(block));
    return all;
  }
};

TEST(ClassHistories, J2AnUpgradeMovesNothingUntilClassesAreTurnedOn) {
  Watched c(MixedHistory::hybrid(), 7, false);
  c.createWithFormat(14);
  auto files = c.putMany(kRootInode, 40);
  ASSERT_TRUE(c.whereAre(files).contains("hs"));
  auto before = c.holders(files);

  ASSERT_EQ(c.get<GroupAnswer>(c.member(0)->manager().finalize(false)).err, Errno::OK);
  c.pass(60'000);
  EXPECT_EQ(c.holders(files), before);
  EXPECT_TRUE(c.says("CLASSES_OFF"));

  ASSERT_EQ(c.get<Errno>(c.commands.useClasses()), Errno::OK);
  c.expectHealsWithoutLack(files);
  EXPECT_FALSE(c.whereAre(files).contains("hs"));
  ASSERT_TRUE(c.soon([&]() { return !c.says("CLASS_MISMATCH"); }));
  EXPECT_FALSE(c.says("CLASSES_OFF"));
  // A running mount would first use up the ids that it got before, in chains of either class.
  c.killClient(0);
  c.startClient(0);
  EXPECT_EQ(c.whereAre(c.putMany(kRootInode, 10)), Layouts{"ss"});
  EXPECT_EQ(c.whereAre(c.putMany(kRootInode, 10, c.kLarge)), Layouts{"hh"});
}

TEST(ClassHistories, J2APolicyInAnUpgradedClusterMovesNothingElse) {
  Watched c(MixedHistory::hybrid(), 7, false);
  c.createWithFormat(14);
  auto files = c.putMany(kRootInode, 20);
  auto before = c.holders(files);
  ASSERT_EQ(c.get<GroupAnswer>(c.member(0)->manager().finalize(false)).err, Errno::OK);
  c.pass(3'000);
  EXPECT_EQ(c.whereAre(c.putMany(c.mkdirWith("db", {c.kSsd, 3}), 5, c.kLarge)), Layouts{"sss"});
  c.pass(30'000);
  EXPECT_EQ(c.holders(files), before);
  c.expectHealed();
}

TEST(ClassHistories, J1ACorrectionMovesDataAndOutlastsRestarts) {
  Watched c;
  auto small = c.putMany(kRootInode, 30);
  auto heldBy = [&](uint32_t store) {
    return std::ranges::count_if(c.holders(small),
                                 [=](auto& one) { return std::ranges::count(one, store) != 0; });
  };
  ASSERT_GT(heldBy(0), 0);
  ASSERT_EQ(c.get<Errno>(c.commands.setClass(0, c.kHdd)), Errno::OK);
  c.oracle.classChanged(0, c.kHdd);
  c.expectHealsWithoutLack(small);
  EXPECT_EQ(heldBy(0), 0);

  c.restartAfterPowerCut();  // it reports "ssd" again
  small = c.putMany(kRootInode, 30);
  EXPECT_EQ(heldBy(0), 0);
  c.expectHealed();
}

TEST(ClassHistories, J2HealingRanksRedundancyAndSpreadBeforeClass) {
  // Without host 1's SSDs, three replicas on SSDs would have to share a host.
  auto shape = MixedHistory::hybrid();
  shape.stores = 9;
  shape.storesPerHost = 3;
  shape.classes = {StorageClass::SSD, StorageClass::SSD, StorageClass::HDD};
  MixedHistory c(shape);
  auto triple = c.putMany(c.mkdirWith("db", {c.kSsd, 3}), 15);
  auto small = c.putMany(kRootInode, 15);
  for (uint32_t i : {0, 1}) c.loseDisk(i);
  c.expectHealed();
  EXPECT_EQ(c.whereAre(triple), Layouts{"hss"});
  EXPECT_EQ(c.whereAre(small), Layouts{"ss"});
  EXPECT_TRUE(c.says("CLASS_MISMATCH"));
  EXPECT_FALSE(c.says("POLICY_NOT_MET"));

  c.startStore(0);
  c.expectHealed();
  EXPECT_EQ(c.whereAre(triple), Layouts{"sss"});
  EXPECT_TRUE(c.soon([&]() { return !c.says("CLASS_MISMATCH"); }));
}

TEST(ClassHistories, J3SmallFilesAreWrittenWhileAllSsdsAreDown) {
  MixedHistory c;
  c.putMany(kRootInode, 3);
  for (uint32_t i : {0, 2, 4}) c.killStore(i);
  EXPECT_EQ(c.whereAre(c.putMany(kRootInode, 5)), Layouts{"hh"});
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  c.expectHealed();
}

TEST(ClassHistories, H14GrowingFilesLeaveTheReserveOfTheSsdsToThePolicyThatNamesThem) {
  constexpr uint64_t kSsdBytes = 360U << 20;
  auto shape = MixedHistory::hybrid();
  shape.ssdDiskBytes = kSsdBytes;
  MixedHistory c(shape);
  auto fast = c.mkdirWith("fast", {c.kSsd});
  std::vector<Vfs::Created> logs;
  for (int i = 0; i < 12; ++i) {
    logs.push_back(c.begin(kRootInode, "log" + std::to_string(i)));
    ASSERT_EQ(c.grow(logs.back(), 100), Errno::OK);
    ASSERT_EQ(c.get(c.vfs(0).fsync(logs.back().attr.ino, false)), Errno::OK);
    ASSERT_EQ(c.whereIs(logs.back().attr.ino), "ss");
  }
  auto roomOf = [&c](uint32_t i) {
    return c.store(i).store().space().freeBytes - c.store(i).store().reserveBytes();
  };
  for (uint32_t i : {0, 2, 4})
    c.machineOf(c.storeName(i)).disk.setBallast(roomOf(i) - kSsdBytes / 8 - (1U << 20));
  c.pass(3000);
  for (auto& log : logs) {
    ASSERT_EQ(c.grow(log, kBlockBytes), Errno::OK);
    c.finish(log);
  }
  for (uint32_t i : {0, 2, 4}) EXPECT_GT(roomOf(i), kSsdBytes / 10);
  EXPECT_EQ(c.whereIs(c.put(fast, "table", kBlockBytes)), "ss");
  c.expectContents();
}

}  // namespace
}  // namespace dfs
