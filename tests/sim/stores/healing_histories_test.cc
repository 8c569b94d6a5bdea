// H: stores are lost, added, drained, cut apart and rotten; the names come back out of a backup.

#include "common/cluster/moment.h"
#include "tests/sim/history.h"
#include "tools/restore/restore.h"

#include <rpc-schema/storage.capnp.h>

namespace dfs {
namespace {

using Order = schema::Admin::Order;

struct Healed : History {
  static constexpr int kFiles = 40;

  explicit Healed(const SimShape& shape = {.stores = 3, .clients = 2, .replicas = 2})
      : History(shape) {
    saveAll("first");
  }

  void saveAll(const std::string& text, size_t bytes = 0) {
    for (int i = 0; i < kFiles; ++i) {
      auto name = std::to_string(i);
      auto known = get(vfs(0).lookup(kRootInode, name));
      auto handle = known.ok() ? open(0, name.c_str()) : make(0, name.c_str()).opened.handle;
      ASSERT_EQ(write(0, handle, text + name + std::string(bytes, ' ')), Errno::OK);
    }
    ASSERT_EQ(get(vfs(0).fsync(kRootInode, false)), Errno::OK);
  }
  void expectAll(const std::string& text) {
    for (int i = 0; i < kFiles; ++i) {
      auto name = std::to_string(i);
      EXPECT_EQ(read(1, open(1, name.c_str())).substr(0, (text + name).size()), text + name);
    }
  }
  void expectClean() {
    pass(10'000);
    EXPECT_EQ(fsck(), std::vector<std::string>());
  }
  Errno tell(uint32_t store, Order what, uint64_t seconds = 0, bool force = false) {
    return get<Errno>(commands.order(store, what, seconds, force));
  }
  bool says(const std::string& words) {
    return get<std::string>(status()).find(words) != std::string::npos;
  }
  template <typename Is> bool soon(Is is, uint64_t seconds = 60) {
    for (; seconds > 0 && !is(); --seconds) pass(1000);
    return is();
  }
  bool saysSoon(const std::string& words) {
    return soon([&]() { return says(words); });
  }
  size_t places(uint32_t store, bool serving = false) {
    auto now = KJ_ASSERT_NONNULL(view());
    size_t count = 0;
    for (auto& [id, chain] : now.chains) {
      for (auto& m : chain.members)
        count += now.nodes[m.node].name == storeName(store) &&
                 (!serving || m.state == MemberState::SERVING);
    }
    return count;
  }
  uint64_t blocksOn(uint32_t i) { return store(i).store().blockCount(); }
  SimDisk& diskOf(uint32_t i) { return machineOf(storeName(i)).disk; }

  kj::Array<kj::byte> backupOn(uint32_t i) {
    std::string newest;
    for (auto& path : diskOf(i).files()) newest = path.ends_with(".dump") ? path : newest;
    return diskOf(i).contents(newest);
  }
  void restore(Bytes backup) {
    killNames();
    machineOf("names").disk.putBack(machineOf("new disk").disk.copy());
    kj::ArrayInputStream in(backup);
    auto process = machineOf("names").process("/name");
    get<DumpInfo>(loadNames(process->env, in));
    process = nullptr;
    startNames();
    pass(40'000);
  }
};

TEST(HealingHistories, C5AMemberIsForgottenOnlyWhenItsSuccessorServes) {
  Healed c;
  auto had = c.blocksOn(1), places = c.places(1);
  c.killStore(1);
  c.saveAll("later");
  // The two others cannot fill each other.
  c.pass(50'000);
  for (uint32_t i : {0, 2}) c.diskOf(i).setDelayUs(5, 60, 15'000'000, 15'000'000);
  ASSERT_TRUE(c.saysSoon("its replicas are being rebuilt on other stores"));
  for (uint32_t i : {0, 2}) c.powerCutStore(i);
  auto left = c.places(1);
  EXPECT_GE(left + 4 * kChainsComingMax, places);
  c.startStore(1);
  c.pass(30'000);
  EXPECT_EQ(c.places(1, true), 0u);  // what it has is older
  EXPECT_EQ(c.places(1), left);
  EXPECT_EQ(c.blocksOn(1), had);
  for (uint32_t i : {0, 2}) c.diskOf(i).setDelayUs(5, 60, 100, 3000);
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  c.expectAll("later");
  c.expectClean();
}

TEST(HealingHistories, H2AStoreThatReturnsAfterItWasReplacedServesNothingOld) {
  Healed c;
  c.killStore(1);
  ASSERT_TRUE(c.soon([&]() { return c.places(1) == 0; }, 90));
  EXPECT_TRUE(c.says("dfs node remove store2"));
  c.saveAll("later");
  c.startStore(1);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  EXPECT_GE(c.places(1), 90u);
  c.expectClean();
  c.killStore(0);
  c.expectAll("later");
}

TEST(HealingHistories, H2ASlowMoveCostsNoCopyOnEitherSide) {
  Healed c;
  for (uint32_t i : {1, 2}) c.diskOf(i).setDelayUs(5, 60, 5'000'000, 5'000'000);
  ASSERT_EQ(c.tell(0, Order::DRAIN), Errno::OK);
  EXPECT_FALSE(c.soon([&]() { return !c.says("\"degraded\": 0"); }));
  for (uint32_t i : {1, 2}) c.diskOf(i).setDelayUs(5, 60, 100, 3000);
  ASSERT_TRUE(c.saysSoon("STORE_DRAINED"));
  // The last slow syncs end one after the other, and the later one may take its store out for a while (H4).
  c.pass(5'000);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.expectClean();
}

TEST(HealingHistories, H2ABlockWithoutAGoodCopyHoldsUpNoOtherChain) {
  Healed c;
  c.rot(0, c.world.random);
  c.rot(2, c.world.random);
  c.killStore(1);
  c.pass(100'000);
  EXPECT_TRUE(c.says("nothing moves: some blocks have no good replica"));
  EXPECT_GT(c.places(1), kChainsComingMax);
  EXPECT_LE(c.places(1), 32u);
}

TEST(HealingHistories, H3ANewStoreTakesItsShareOfWhatIsThere) {
  Healed c;
  c.addStore();
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.expectClean();
  for (uint32_t i = 0; i < 4; ++i) EXPECT_NEAR(c.blocksOn(i), Healed::kFiles / 2., 4);
  c.expectAll("first");
}

TEST(HealingHistories, H3ADrainSaysWhyItStandsAndGoesOnAcrossRestarts) {
  Healed c({.stores = 2, .clients = 2, .replicas = 2});
  ASSERT_EQ(c.tell(0, Order::DRAIN), Errno::OK);
  EXPECT_TRUE(c.says("nothing moves: no other store can take a replica"));
  c.addStore();
  c.pass(2000);
  c.killServers();
  c.startAll();
  c.saveAll("later");
  ASSERT_TRUE(c.saysSoon("STORE_DRAINED"));
  c.expectClean();
  EXPECT_EQ(c.blocksOn(0), 0u);
  auto refused = attempt(c.store(0).refused());
  ASSERT_EQ(c.tell(0, Order::REMOVE), Errno::OK);
  EXPECT_TRUE(c.get(kj::mv(refused)) != nullptr);
  EXPECT_EQ(KJ_ASSERT_NONNULL(c.view()).nodes.size(), 2u);
  EXPECT_TRUE(c.says("\"state\": \"ok\""));
  c.expectAll("later");
}

TEST(HealingHistories, H3ALastCopyIsRemovedOnlyByForce) {
  Healed c({.stores = 2, .clients = 2, .replicas = 2});
  c.killStore(1);
  c.saveAll("later");
  EXPECT_EQ(c.tell(0, Order::REMOVE), Errno::BUSY);
  EXPECT_EQ(c.tell(0, Order::MAINTAIN, 60), Errno::BUSY);
  c.killStore(0);
  c.startStore(1);
  c.pass(10'000);
  EXPECT_EQ(c.tell(0, Order::REMOVE), Errno::BUSY);
  EXPECT_EQ(c.tell(0, Order::REMOVE, 0, true), Errno::OK);
  c.expectAll("first");
}

TEST(HealingHistories, H3AStoreThatHasJustFallenSilentCountsForNoCopy) {
  Healed c({.stores = 2, .clients = 2, .replicas = 2});
  c.world.network.cut("store2", "names");
  EXPECT_EQ(c.tell(0, Order::REMOVE), Errno::BUSY);
}

TEST(HealingHistories, H3AStoreInMaintenanceIsWaitedForUntilItsTimeIsOver) {
  Healed c;
  auto places = c.places(1);
  ASSERT_EQ(c.tell(1, Order::MAINTAIN, 100), Errno::OK);
  c.killStore(1);
  c.killNames();
  c.startNames();
  c.pass(95'000);
  EXPECT_EQ(c.places(1), places);
  EXPECT_TRUE(c.soon([&]() { return c.places(1) == 0; }));
}

TEST(HealingHistories, H3DataLeavesAStoreThatOthersHaveFilled) {
  Healed c({.stores = 3, .clients = 2, .replicas = 2, .storeDiskBytes = uint64_t(1) << 30});
  c.saveAll("large", 200'000);
  auto had = c.blocksOn(0);
  c.diskOf(0).setCapacity(c.diskOf(0).usedBytes());
  ASSERT_TRUE(c.saysSoon("STORE_FULL"));
  c.expectAll("large");
  EXPECT_TRUE(c.soon([&]() { return c.blocksOn(0) < had / 4; }));
  c.expectAll("large");
}

TEST(HealingHistories, H4TwoStoresThatAreCutApartStopNoWrites) {
  for (uint32_t stores : {2, 3}) {
    Healed c({.stores = stores, .clients = 2, .replicas = 2});
    c.world.network.cut("store1", "store2");
    auto began = c.world.time.nowNs();
    c.saveAll("later");
    EXPECT_LT(c.world.time.nowNs() - began, 20'000'000'000u);
    EXPECT_TRUE(c.says("store1 and store2 cannot reach each other"));
    c.expectAll("later");
    c.pass(80'000);
    EXPECT_EQ(c.says("\"degraded\": 0"), stores == 3);
    c.world.network.healAll();
    ASSERT_TRUE(c.saysSoon("\"state\": \"ok\""));
    c.expectClean();
  }
}

TEST(HealingHistories, H4WhoReachesNobodyPutsNobodyOut) {
  Healed c;
  for (auto other : {"store2", "store3"}) c.world.network.cut("store1", other);
  c.pass(20'000);
  EXPECT_EQ(c.places(0, true), 0u);
  for (uint32_t i : {1, 2}) EXPECT_EQ(c.places(i, true), c.places(i));
}

TEST(HealingHistories, H5RotIsMendedWithinThePeriodThoughNobodyReads) {
  Healed c({.stores = 2, .clients = 2, .replicas = 2, .scrubSec = 50});
  c.rot(0, c.world.random);
  c.pass(50'000);
  EXPECT_TRUE(c.says("store1 has repaired 16 bad replicas"));
  c.killStore(1);
  c.expectAll("first");
}

TEST(HealingHistories, H5ABadCopyThatAReadFindsLeadsToAllOthers) {
  Healed c({.stores = 2, .clients = 2, .replicas = 2});
  for (uint32_t i : {0, 1}) {
    c.rot(i, c.world.random);
    auto connection = c.get<kj::Own<Connection>>(c.dialTo(c.storeName(i) + ":7401"));
    auto admin =
        connection->bootstrap().castAs<schema::StoreDoor>().adminRequest().send().getAdmin();
    for (auto block : c.store(i).store().list(BlockId(), Healed::kFiles)) {
      auto request = admin.verifyRequest();
      request.setBlock(block.value);
      if (c.get(request.send().then([](auto answer) { return answer.getErr(); })) == Errno::CORRUPT)
        break;
    }
    EXPECT_TRUE(c.saysSoon(c.storeName(i) + " has repaired 16 bad replicas"));
  }
}

TEST(HealingHistories, ACopyThatLacksIsTakenFromTheMemberThatFsckNames) {
  Healed c({.stores = 2, .clients = 2, .replicas = 2});
  auto block = c.store(0).store().list(BlockId(), 1)[0];
  ASSERT_EQ(c.get<Errno>(c.store(0).store().erase(block)), Errno::OK);
  EXPECT_FALSE(c.fsck().empty());
  auto connection = c.get<kj::Own<Connection>>(c.dialTo("store1:7401"));
  auto admin = connection->bootstrap().castAs<schema::StoreDoor>().adminRequest().send().getAdmin();
  auto view = KJ_ASSERT_NONNULL(c.view());
  for (auto& [id, node] : view.nodes) {
    auto request = admin.mendRequest();
    request.setBlock(block.value);
    request.setFrom(static_cast<uint32_t>(id.value));
    auto err = c.get(request.send().then([](auto answer) { return answer.getErr(); }));
    EXPECT_EQ(err, node.name == "store2" ? Errno::OK : Errno::WRONG_EPOCH);
  }
  c.expectClean();
}

TEST(HealingHistories, R3ARestoredClusterUsesNoIdTwice) {
  Healed c;
  c.pass(70'000);
  auto backup = c.backupOn(2);
  std::set<InodeId> inodes;
  for (uint32_t round = 1; round <= 2; ++round) {
    auto forgotten = c.makeWritten("forgotten", "forgotten");
    EXPECT_FALSE(c.lossTold(forgotten));
    EXPECT_TRUE(inodes.insert(forgotten.attr.ino).second);
    c.restore(backup);
    EXPECT_EQ(leapOf(KJ_ASSERT_NONNULL(c.view()).version, kVersionBits), round);
    EXPECT_EQ(c.get(c.vfs(1).lookup(kRootInode, "forgotten")).err(), Errno::NO_ENT);
    c.expectAll("first");
    EXPECT_EQ(c.blocksOn(0) + c.blocksOn(1) + c.blocksOn(2),
              2 * (Healed::kFiles + round));  // each is kept, under its own id
  }
}

TEST(HealingHistories, H7ABackupRestartsNoResyncAndStillMarksLaterWrites) {
  Healed c({.stores = 2, .clients = 2, .replicas = 2});
  c.killStore(1);
  c.saveAll("second");
  c.diskOf(1).setDelayUs(200'000, 200'000, 200'000, 200'000);
  c.startStore(1);
  auto resyncing = [&c]() {
    ChainEpochs epochs;
    auto view = c.member(0)->queries().view();
    for (auto& [id, chain] : view.chains) {
      if (chain.members.back().state == MemberState::SYNCING) epochs[id] = chain.epoch;
    }
    return epochs;
  };
  ASSERT_TRUE(c.passUntil([&]() { return !resyncing().empty(); }, 60'000));
  auto before = resyncing();
  auto recorded = c.get<ChainEpochs>(c.member(0)->leader()->backups.markBeginning());
  ASSERT_FALSE(recorded.empty());
  size_t spared = 0;
  for (auto [id, epoch] : before) {
    EXPECT_LT(recorded.at(id), epoch + kEpochStride);
    spared += recorded.at(id) == epoch;
  }
  EXPECT_GT(spared, 0u);

  c.diskOf(1).setDelayUs(5, 60, 5, 60);
  c.saveAll("third");
  auto& store = c.store(0).store();
  size_t rewritten = 0;
  for (auto block : store.list(BlockId(), UINT32_MAX))
    rewritten += KJ_ASSERT_NONNULL(store.find(block)).at.epoch >= recorded.at(block.chain());
  EXPECT_GE(rewritten, size_t(c.kFiles));
}

TEST(HealingHistories, H7StatusSaysWhenBackupsAreCostly) {
  Healed c;
  c.configureName = [](uint32_t, NameServerOptions& options) { options.backups.everySec = 10; };
  c.killNames();
  c.startNames();
  c.pass(30'000);
  ASSERT_NE(c.backupOn(0).size(), 0u);
  EXPECT_FALSE(c.says("BACKUP_COSTLY"));
  c.diskOf(0).setDelayUs(5, 60, 400'000, 400'000);
  EXPECT_TRUE(c.saysSoon("BACKUP_COSTLY"));
  c.diskOf(0).setDelayUs(5, 60, 5, 60);
  EXPECT_TRUE(c.soon([&c]() { return !c.says("BACKUP_COSTLY"); }));
}

TEST(HealingHistories, H6ARestoreFindsWhatHasMovedSinceItsBackup) {
  // The stores that the backup knows are empty by now; those that have it all are not in it, and may come late.
  for (bool late : {false, true}) {
    Healed c({.stores = 2, .clients = 2, .replicas = 2});
    c.pass(70'000);
    auto backup = c.backupOn(0);
    for (uint32_t i : {0, 1}) {
      c.addStore();
      ASSERT_EQ(c.tell(i, Order::DRAIN), Errno::OK);
    }
    ASSERT_TRUE(c.soon([&]() { return c.blocksOn(0) + c.blocksOn(1) == 0; }));
    for (uint32_t i = 2; late && i < 4; ++i) c.stopStore(i);
    c.restore(backup);
    if (late) {
      auto file = c.open(0, "0");
      auto written = c.write(0, file, "f");
      EXPECT_TRUE(written == Errno::IO || c.get(c.vfs(0).fsync(kRootInode, false)) == Errno::IO);
    }
    c.startAll();
    ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
    c.expectAll("first");
    c.expectClean();
  }
}

TEST(HealingHistories, H6AStoreThatIsBehindTheBackupDoesNotServeAlone) {
  for (bool comesBack : {true, false}) {
    Healed c({.stores = 2, .clients = 2, .replicas = 2});
    c.killStore(1);
    c.saveAll("later");
    c.pass(70'000);
    c.killStore(0);
    c.restore(c.backupOn(0));
    c.startStore(1);
    c.pass(30'000);
    EXPECT_EQ(c.places(1, true), 0u);
    if (comesBack) c.startStore(0);
    if (!comesBack) ASSERT_EQ(c.tell(0, Order::REMOVE, 0, true), Errno::OK);
    c.expectAll(comesBack ? "later" : "first");
  }
}

TEST(HealingHistories, H6AFormerMemberWithoutRoomHoldsUpNoRestore) {
  Healed c({.stores = 1, .clients = 2, .replicas = 1, .storeDiskBytes = uint64_t(1) << 30});
  c.pass(70'000);
  c.addStore();
  ASSERT_EQ(c.tell(0, Order::DRAIN), Errno::OK);
  ASSERT_TRUE(c.soon([&]() { return c.blocksOn(0) == 0; }));
  c.diskOf(0).setCapacity(c.diskOf(0).usedBytes());
  c.restore(c.backupOn(0));
  c.expectAll("first");
}

TEST(HealingHistories, H6BlocksThatAreKeptMoveWithADrain) {
  Healed c({.stores = 1, .clients = 2, .replicas = 1});
  c.pass(70'000);
  c.addStore();
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.killClient(0);  // the next one gets numbers in the new chains
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  for (int i = 0; i < Healed::kFiles; ++i) {
    auto made = c.makeWritten(("new" + std::to_string(i)).c_str(), "kept");
    EXPECT_FALSE(c.lossTold(made));
  }
  c.restore(c.backupOn(0));
  ASSERT_EQ(c.tell(1, Order::DRAIN), Errno::OK);
  ASSERT_TRUE(c.saysSoon("STORE_DRAINED"));
  EXPECT_EQ(c.blocksOn(0), 2u * Healed::kFiles);
}

TEST(HealingHistories, H6StoresThatWereStoppedAtDifferentTimesAreComparedAfterARestore) {
  Healed c({.stores = 2, .clients = 2, .replicas = 2});
  c.pass(70'000);
  c.stopStore(0);
  c.saveAll("later");
  c.stopStore(1);
  c.restore(c.backupOn(0));
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  c.expectAll("later");
  c.expectClean();
}

}  // namespace
}  // namespace dfs
