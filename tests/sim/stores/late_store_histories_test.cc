// A site loses power, one disk has dropped what it had confirmed, and the machines return one by one (C17).

#include "common/cluster/versions.h"
#include "tests/sim/stripe_history.h"

#include <rpc-schema/storage.capnp.h>

namespace dfs {
namespace {

using Order = schema::Admin::Order;

struct LateStoreHistory : History {
  explicit LateStoreHistory(uint32_t stores = 2, uint8_t replicas = 2, uint32_t nameServers = 1,
                            uint32_t format = kNameStoreFormat)
      : History({.stores = stores,
                 .replicas = replicas,
                 .replaceAfterMs = 5'000,
                 .nameservers = nameServers,
                 .resumeAfterMs = kResumeAfterMs,
                 .watchesLastCopies = true},
                false) {
    createWithFormat(format);
    ledger = saveAs("ledger", "old!");
    auto holders = blocksOf(ledger)[0].stores;
    faulty = holders.front();
    sound = holders.back();
  }
  ~LateStoreHistory() noexcept(false) {
    EXPECT_EQ(lastCopies.violations(), std::vector<std::string>());
  }
  KJ_DISALLOW_COPY(LateStoreHistory);

  InodeId saveAs(const char* name, const std::string& text) {
    auto made = makeWritten(name, text);
    EXPECT_EQ(get(vfs(0).fsync(made.attr.ino, false)), Errno::OK);
    EXPECT_EQ(get(vfs(0).release(made.opened.handle)), Errno::OK);
    return made.attr.ino;
  }
  void overwrite(const char* name, const std::string& text) {
    auto handle = open(0, name);
    EXPECT_EQ(write(0, handle, text), Errno::OK);
    EXPECT_EQ(get(vfs(0).fsync(get(vfs(0).lookup(kRootInode, name))->ino, false)), Errno::OK);
    EXPECT_EQ(get(vfs(0).release(handle)), Errno::OK);
  }
  void losePowerAfter(const std::function<void()>& syncedWork) {
    // The faulty disk drops all of it.
    auto& disk = machineOf(storeName(faulty)).disk;
    auto before = disk.copy();
    syncedWork();
    powerCutAll();
    disk.putBack(before);
  }
  void startAllBut(uint32_t late) {
    startNames();
    for (uint32_t i = 0; i < stores(); ++i) {
      if (i != late) startStore(i);
    }
    for (uint32_t i = 0; i < clients(); ++i) startClient(i);
  }
  void loseOverwriteAndResume() {
    losePowerAfter([this]() { overwrite("ledger", "new!"); });
    startAllBut(sound);
    pass(20'000);
    ASSERT_EQ(get<Errno>(commands.resume()), Errno::OK);
  }

  std::string sentence(const char* code) {
    auto report = nlohmann::json::parse(get<std::string>(status()));
    for (const auto* kind : {"issues", "notices"}) {
      for (auto& one : report["health"][kind]) {
        if (one["code"] == code) return one.dump();
      }
    }
    return "";
  }
  bool says(const char* code, const std::string& part = "{") {
    return sentence(code).find(part) != std::string::npos;
  }
  bool hasLatecomers() {
    const auto& chains = member(leader().value())->leader()->cluster->view().chains;
    return std::ranges::any_of(chains, [](auto& one) { return !one.second.latecomers.empty(); });
  }
  std::string contents(const char* name) { return read(1, open(1, name)); }

  template <typename Ask> auto askSound(Ask ask) {
    auto connection = get<kj::Own<Connection>>(dialTo(storeName(sound) + ":7401"));
    return ask(
        connection->bootstrap().castAs<schema::StoreDoor>().adminRequest().send().getAdmin());
  }
  template <typename T> capnp::Response<T> answer(capnp::RemotePromise<T> call) {
    return promptly<capnp::Response<T>>(10'000, kj::mv(call)).value();
  }
  std::multiset<std::string> setAside() {
    return askSound([this](schema::StoreAdmin::Client admin) {
      std::multiset<std::string> texts;
      auto listed = answer(admin.setAsideRequest().send());
      for (auto version : listed.getVersions()) {
        auto request = admin.readSetAsideRequest();
        request.setVersion(version);
        request.setBytes(100);
        auto got = answer(request.send());
        texts.emplace(got.getData().asChars().begin(), got.getData().size());
      }
      return texts;
    });
  }
  Errno dropSetAside() {
    return askSound([this](schema::StoreAdmin::Client admin) {
      auto listed = answer(admin.setAsideRequest().send());
      auto request = admin.dropSetAsideRequest();
      request.setVersions(listed.getVersions());
      return answer(request.send()).getErr();
    });
  }
  void returnOfSound() {
    startStore(sound);
    ASSERT_TRUE(waitHealthy(60'000)) << trouble();
    pass(1'500);
    EXPECT_FALSE(says("STORE_UNCOMPARED"));
  }

  static constexpr uint64_t kResumeAfterMs = 90'000;
  InodeId ledger;
  uint32_t faulty = 0, sound = 0;
};

using Texts = std::multiset<std::string>;

TEST(LateStores, C17AChainWaitsForASecondMemberAndTakesItsSyncedWrite) {
  for (uint32_t stores : {2, 3}) {
    LateStoreHistory c(stores);
    c.losePowerAfter([&]() { c.overwrite("ledger", "new!"); });
    c.startAllBut(c.sound);
    c.pass(60'000);
    EXPECT_TRUE(c.says("CHAINS_WAITING", "`dfs node resume`")) << c.sentence("CHAINS_WAITING");
    EXPECT_TRUE(c.says("CHAINS_WAITING", c.storeName(c.sound)));
    c.returnOfSound();
    EXPECT_EQ(c.setAside(), Texts());
    c.killStore(c.sound);
    EXPECT_EQ(c.contents("ledger"), "new!");
  }
}

TEST(LateStores, AMemberThatKeptItsMemoryOrStoppedCleanlyServesAtOnce) {
  for (bool isClean : {false, true}) {
    LateStoreHistory c;
    c.killNames();
    isClean ? c.stopStore(0) : c.killStore(0);
    if (isClean) c.powerCutStore(0);
    c.powerCutStore(1);
    c.startAllBut(1);
    c.pass(20'000);
    EXPECT_FALSE(c.says("CHAINS_WAITING"));
    EXPECT_FALSE(c.says("STORE_UNCOMPARED"));
    EXPECT_EQ(c.contents("ledger"), "old!");
  }
}

TEST(LateStores, TwoOfThreeMembersSuffice) {
  LateStoreHistory c(3, 3);
  c.losePowerAfter([&]() { c.overwrite("ledger", "new!"); });
  c.startAllBut(c.sound);
  c.pass(20'000);
  EXPECT_FALSE(c.says("STORE_UNCOMPARED"));
  EXPECT_EQ(c.contents("ledger"), "new!");
}

TEST(LateStores, ASecondMemberThatLeavesBeforeTheComparisonIsWaitedForAgain) {
  LateStoreHistory c;
  c.losePowerAfter([&]() { c.overwrite("ledger", "new!"); });
  c.world.network.cut(c.storeName(c.sound), c.storeName(c.faulty));
  c.world.network.cut(c.storeName(c.faulty), c.storeName(c.sound));
  c.startAll();
  c.pass(2'000);
  c.powerCutStore(c.sound);
  c.world.network.healAll();
  c.pass(30'000);
  c.returnOfSound();
  EXPECT_EQ(c.contents("ledger"), "new!");
}

TEST(LateStores, AfterTheWaitOneServesAloneAndTheLatecomersVersionIsSetAside) {
  LateStoreHistory c(2, 2, 3);
  c.losePowerAfter([&]() { c.overwrite("ledger", "new!"); });
  c.startAllBut(c.sound);
  c.pass(LateStoreHistory::kResumeAfterMs);
  EXPECT_TRUE(c.says("CHAINS_WAITING"));
  c.pass(25'000);
  EXPECT_FALSE(c.says("CHAINS_WAITING"));
  EXPECT_EQ(c.contents("ledger"), "old!");

  // The record outlasts the leader, and another power failure.
  c.powerCutAll();
  c.startAllBut(c.sound);
  c.pass(25'000);
  EXPECT_TRUE(c.says("STORE_UNCOMPARED", "dfs give-up-disk " + c.storeName(c.sound)));
  c.returnOfSound();
  EXPECT_TRUE(c.says("VERSIONS_SET_ASIDE", " /ledger"));
  EXPECT_EQ(c.contents("ledger"), "old!");
  c.restartAfterPowerCut();
  EXPECT_EQ(c.setAside(), Texts{"new!"});

  EXPECT_EQ(c.dropSetAside(), Errno::OK);
  c.restartAfterPowerCut();
  c.pass(1'500);
  EXPECT_EQ(c.setAside(), Texts());
  EXPECT_FALSE(c.says("VERSIONS_SET_ASIDE"));
}

TEST(LateStores, ALatecomerThatWasReplacedComparesBeforeItDeletes) {
  LateStoreHistory c(3);
  c.loseOverwriteAndResume();
  auto block = c.blocksOf(c.ledger)[0].block;
  ASSERT_TRUE(c.passUntil([&]() { return c.storesWith(block).size() == 2; }, 60'000));
  c.pass(20'000);
  EXPECT_TRUE(c.says("STORE_UNCOMPARED"));
  c.returnOfSound();
  c.pass(15'000);
  EXPECT_EQ(c.setAside(), Texts{"new!"});
  EXPECT_EQ(c.get<Errno>(c.commands.order(c.sound, Order::REMOVE)), Errno::BUSY);
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

TEST(LateStores, OnlyWhatMayHaveALostWriteIsSetAside) {
  LateStoreHistory c;
  c.saveAs("untouched", "same");
  c.saveAs("rewritten", "rewritten 1");
  c.saveAs("removed", "removed 1");
  c.losePowerAfter([&]() {
    c.saveAs("created", "created");
    c.overwrite("rewritten", "rewritten 2");
    c.overwrite("removed", "removed 2");
  });
  c.startAllBut(c.sound);
  c.pass(20'000);
  ASSERT_EQ(c.get<Errno>(c.commands.resume()), Errno::OK);
  // These outrank the latecomer's version, but were not built on it.
  for (auto* text : {"rewritten 3", "rewritten 4"}) c.overwrite("rewritten", text);
  c.saveAs("later", "later");
  EXPECT_EQ(c.get(c.vfs(0).unlink(kRootInode, "removed", {})), Errno::OK);
  c.pass(8'000);
  c.returnOfSound();
  EXPECT_EQ(c.setAside(), (Texts{"created", "rewritten 2"}));
  EXPECT_EQ(c.contents("created"), "created");
  EXPECT_EQ(c.contents("rewritten"), "rewritten 4");
}

TEST(LateStores, BlocksThatTheChainLacksAreRestoredDurably) {
  for (uint32_t stores : {2, 3}) {  // with three, healing has replaced the latecomer
    LateStoreHistory c(stores);
    std::vector<std::string> names;
    c.losePowerAfter([&]() {
      for (int i = 0; i < 12; ++i) c.save(0, names.emplace_back("file" + std::to_string(i)));
    });
    c.startAllBut(c.sound);
    c.pass(20'000);
    ASSERT_EQ(c.get<Errno>(c.commands.resume()), Errno::OK);
    c.pass(20'000);
    ASSERT_TRUE(c.says("FILES_DAMAGED"));
    c.startStore(c.sound);
    ASSERT_TRUE(c.passUntil([&]() { return !c.hasLatecomers(); }, 60'000));
    c.restartAfterPowerCut();
    EXPECT_EQ(c.dropSetAside(), Errno::OK);
    c.loseDisk(c.sound);
    for (const auto& name : names) c.expectSaved(1, name);
    c.pass(20'000);
    EXPECT_FALSE(c.says("FILES_DAMAGED"));
  }
}

TEST(LateStores, GivingUpTheDiskThatResumedKeepsTheRecordOfTheLatecomer) {
  LateStoreHistory c;
  c.loseOverwriteAndResume();
  auto& disk = c.machineOf(c.storeName(c.faulty)).disk;
  auto older = disk.copy();
  c.killStore(c.faulty);
  c.startStore(c.faulty);
  c.pass(5'000);
  c.killStore(c.faulty);
  c.pass(5'000);
  ASSERT_EQ(c.get<Errno>(c.commands.giveUpDisk(c.storeName(c.faulty))), Errno::OK);
  disk.putBack(older);
  c.powerCutStore(c.faulty);
  c.startStore(c.faulty);
  c.pass(LateStoreHistory::kResumeAfterMs / 2);
  EXPECT_EQ(c.contents("ledger"), "old!");
  EXPECT_TRUE(c.says("STORE_UNCOMPARED"));
  c.returnOfSound();
  EXPECT_EQ(c.setAside(), Texts{"new!"});
}

TEST(LateStores, ANewLeaderKnowsOfTheVersionsOnAStoreThatIsDown) {
  for (auto order : {Order::GIVE_UP_DISK, Order::REMOVE}) {
    for (uint32_t format : {kNameStoreFormat, kServedFormatMin}) {
      LateStoreHistory c(2, 2, 1, format);
      c.loseOverwriteAndResume();
      c.returnOfSound();
      c.killStore(c.sound);
      c.pass(5'000);
      c.raiseFormat(kNameStoreFormat);
      c.restartNames();
      c.pass(20'000);
      EXPECT_TRUE(c.says("VERSIONS_SET_ASIDE", " /ledger"));
      ASSERT_EQ(c.get<Errno>(c.commands.order(c.sound, Order::REMOVE)), Errno::BUSY);
      EXPECT_EQ(c.get<Errno>(c.commands.order(c.sound, order, 0, true)), Errno::OK);
      c.pass(3'000);
      EXPECT_FALSE(c.says("VERSIONS_SET_ASIDE"));
    }
  }
}

RunResult runSetAsideWarnings(uint64_t seed, uint32_t /*nameservers*/) {
  // The model is the store's disk: health warns whenever a version there may be the only copy.
  SimRandom random(seed * 7919 + 13);
  LateStoreHistory c(random.between(2, 3), 2, seed % 2 == 0 ? 3 : 1);
  c.loseOverwriteAndResume();
  RunResult result;
  bool isDropped = false;
  for (int step = 0; step < 16; ++step) {
    auto choice = random.below(6);
    if (choice < 3) c.startStore(c.sound);
    if (choice == 3) c.powerCutStore(c.sound);
    if (choice == 4) c.restartNames();
    c.pass(random.chance(50) ? random.below(800) : random.below(8'000));
    if (choice == 5 && c.storeRuns(c.sound) && c.waitHealthy(60'000)) {
      isDropped = c.dropSetAside() == Errno::OK;
      c.pass(3'000);
    }
    if ((c.says("STORE_UNCOMPARED") || c.says("VERSIONS_SET_ASIDE")) == isDropped)
      result.failures.push_back("health is wrong after step " + std::to_string(step));
  }
  return result;
}

TEST(LateStores, HealthWarnsUntilTheVersionIsDropped) {
  runSeeds(runSetAsideWarnings, 4);
}

TEST(LateStores, AColdReplicaIsDecodedAndSetAside) {
  auto shape = StripeHistory::shapeWith(4);
  shape.resumeAfterMs = 10'000;
  StripeHistory c(shape, 1);
  c.makeCold({2, 1});
  auto late = c.chainStores().at(0);
  auto cold = c.expected;
  c.powerCutAll();
  c.startNames();
  for (uint32_t i = 0; i < c.stores(); ++i) {
    if (i != late) c.startStore(i);
  }
  for (uint32_t i = 0; i < c.clients(); ++i) c.startClient(i);
  c.pass(35'000);
  ASSERT_TRUE(c.reports("STORE_UNCOMPARED"));
  ASSERT_EQ(c.overwrite(0, 100), Errno::OK);
  c.pass(60'000);
  c.startStore(late);
  ASSERT_TRUE(c.eventually([&]() { return c.reports("VERSIONS_SET_ASIDE"); }));
  EXPECT_TRUE(std::ranges::any_of(c.diskOf(late).files(), [&](const auto& path) {
    return path.find("/set-aside/") != std::string::npos && !path.ends_with('/') &&
           labelFromWire(c.diskOf(late).contents(path)).ends_with(cold);
  }));
  c.expectClean();
}

TEST(LateStores, NoTrimRaisesABlockAboveTheLatecomersWrite) {
  LateStoreHistory c;
  auto ino = c.saveAs("long", std::string(40'000, 'a'));
  c.losePowerAfter([&]() { c.overwrite("long", std::string(100, 'b')); });
  c.startAllBut(c.sound);
  c.pass(20'000);
  ASSERT_EQ(c.get<Errno>(c.commands.resume()), Errno::OK);
  for (uint64_t size : {20'000, 100}) {
    ASSERT_TRUE(
        c.get(c.vfs(0).setattr(ino, {.size = true, .to = {.size = size}}, nullptr, {})).ok());
    c.pass(25'000);
  }
  c.returnOfSound();
  EXPECT_EQ(c.setAside(), Texts{std::string(100, 'b')});
  EXPECT_EQ(c.fsck(), std::vector<std::string>());  // the trim follows
}

TEST(LateStores, ALatecomerWithoutRoomKeepsItsReplicas) {
  LateStoreHistory c;
  c.loseOverwriteAndResume();
  auto& disk = c.machineOf(c.storeName(c.sound)).disk;
  c.world.network.cut(c.storeName(c.sound), c.storeName(c.faulty));
  c.startStore(c.sound);
  c.pass(2'000);
  disk.setCapacity(disk.usedBytes() + (1 << 20));
  c.world.network.healAll();
  c.pass(20'000);
  EXPECT_TRUE(c.says("STORE_UNCOMPARED", "free space"));
  disk.setCapacity(c.shape().storeDiskBytes);
  c.returnOfSound();
  EXPECT_EQ(c.setAside(), Texts{"new!"});
}

constexpr size_t kLateFiles = 60, kLateFileBytes = 1 << 20;

void returnWithRoomForHalf(LateStoreHistory& c) {
  c.startAllBut(c.sound);
  c.pass(20'000);
  ASSERT_EQ(c.get<Errno>(c.commands.resume()), Errno::OK);
  auto& disk = c.machineOf(c.storeName(c.sound)).disk;
  c.world.network.cut(c.storeName(c.sound), c.storeName(c.faulty));
  // The start sizes the reserve by this capacity.
  disk.setCapacity(disk.usedBytes() + kLateFiles * kLateFileBytes);
  c.startStore(c.sound);
  c.pass(2'000);
  disk.setCapacity(disk.usedBytes() + kLateFiles * kLateFileBytes / 2);
  c.world.network.healAll();
  c.returnOfSound();
}

TEST(LateStores, ALatecomerWithLittleRoomMovesItsReplicasAside) {
  LateStoreHistory c;
  for (size_t i = 0; i < kLateFiles; ++i) c.saveAs(std::to_string(i).c_str(), "old");
  c.losePowerAfter([&]() {
    for (size_t i = 0; i < kLateFiles; ++i)
      c.overwrite(std::to_string(i).c_str(), std::string(kLateFileBytes, 'x'));
  });
  returnWithRoomForHalf(c);
  EXPECT_EQ(c.setAside().size(), kLateFiles);
}

TEST(LateStores, ALatecomerWithLittleRoomRestoresItsBlocksAndRejoins) {
  LateStoreHistory c;
  c.losePowerAfter([&]() {
    for (size_t i = 0; i < kLateFiles; ++i)
      c.saveAs(std::to_string(i).c_str(), std::string(kLateFileBytes, 'x'));
  });
  returnWithRoomForHalf(c);
  for (size_t i = 0; i < kLateFiles; ++i)
    EXPECT_EQ(c.contents(std::to_string(i).c_str()), std::string(100, 'x')) << i;
}

TEST(LateStores, AMemberThatLostPowerSecondsBeforeTheOthersIsComparedToo) {
  for (bool isLate : {false, true}) {
    LateStoreHistory c;
    c.losePowerAfter([&]() {
      c.overwrite("ledger", "new!");
      c.pass(1'000);
      c.powerCutStore(c.sound);
      c.pass(4'000);
    });
    c.startAllBut(isLate ? c.sound : c.faulty);
    c.pass(isLate ? 20'000 : 3'000);
    if (isLate) {
      EXPECT_EQ(c.contents("ledger"), "old!");  // it did not serve last, so nobody waits for it
      c.returnOfSound();
    } else {
      c.startStore(c.faulty);
      ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
      EXPECT_FALSE(c.says("STORE_UNCOMPARED"));
    }
    EXPECT_EQ(c.setAside(), isLate ? Texts{"new!"} : Texts());
    EXPECT_EQ(c.contents("ledger"), isLate ? "old!" : "new!");
  }
}

TEST(LateStores, MoreVersionsThanAReportNamesAreAllKept) {
  constexpr size_t kFiles = 70;
  LateStoreHistory c;
  c.losePowerAfter([&]() {
    for (size_t i = 0; i < kFiles; ++i) c.save(0, "file" + std::to_string(i));
  });
  c.startAllBut(c.sound);
  c.pass(20'000);
  ASSERT_EQ(c.get<Errno>(c.commands.resume()), Errno::OK);
  c.returnOfSound();
  EXPECT_EQ(c.setAside().size(), kFiles);
  EXPECT_TRUE(c.says("VERSIONS_SET_ASIDE", "70 blocks"));
  EXPECT_TRUE(c.says("VERSIONS_SET_ASIDE", "perhaps others"));
}

TEST(LateStores, OnlyAnAdministratorGivesUpALatecomer) {
  for (auto order : {Order::GIVE_UP_DISK, Order::REMOVE}) {
    LateStoreHistory c(3);
    c.loseOverwriteAndResume();
    c.pass(30'000);
    EXPECT_EQ(c.get<Errno>(c.commands.order(c.sound, Order::REMOVE)), Errno::BUSY);
    EXPECT_TRUE(c.says("STORE_UNCOMPARED"));
    EXPECT_EQ(c.get<Errno>(c.commands.order(c.sound, order, 0, true)), Errno::OK);
    EXPECT_FALSE(c.says("STORE_UNCOMPARED"));
    EXPECT_EQ(c.get<Errno>(c.commands.resume()), Errno::INVAL);
  }
}

TEST(LateStores, ADiskThatIsDeclaredLostIsNotWaitedFor) {
  for (bool isReplaced : {false, true}) {
    LateStoreHistory c;
    c.powerCutAll();
    c.startAllBut(1);
    c.pass(20'000);
    if (isReplaced) {
      c.loseDisk(1);
      c.startStore(1);
    } else {
      EXPECT_EQ(c.get<Errno>(c.commands.giveUpDisk("store2")), Errno::OK);
    }
    c.pass(5'000);
    EXPECT_FALSE(c.says("CHAINS_WAITING"));
    EXPECT_FALSE(c.says("STORE_UNCOMPARED"));
    EXPECT_EQ(c.contents("ledger"), "old!");
  }
}

TEST(LateStores, AStoreThatUndoesADamagedLastWriteNamesTheFileUnlessAnotherHasIt) {
  for (uint8_t replicas : {1, 2}) {
    LateStoreHistory c(replicas, replicas);
    c.restartAfterPowerCut();
    c.overwrite("ledger", "NEW!");
    c.powerCutAll();
    auto& disk = c.machineOf("store1").disk;
    for (auto& path : disk.files()) {
      auto bytes = disk.contents(path);
      auto at = std::string_view(bytes.asChars().begin(), bytes.size()).find("NEW!");
      if (at != std::string_view::npos) disk.flipBit(path, at, 1);
    }
    c.startAll();
    ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
    c.pass(1'500);
    EXPECT_EQ(c.contents("ledger"), replicas == 1 ? "old!" : "NEW!");
    EXPECT_EQ(c.says("FILES_ROLLED_BACK", " /ledger"), replicas == 1);
    EXPECT_EQ(c.dropSetAside(), Errno::OK);
    c.pass(1'500);
    EXPECT_FALSE(c.says("FILES_ROLLED_BACK"));
  }
}

TEST(LastCopyOracle, NoticesWhenTheOnlyCopyOfASyncedWriteGoes) {
  History c({.replicas = 2, .watchesLastCopies = true});
  c.save(0, "file");
  auto block = c.blocksOf(c.get(c.vfs(0).lookup(kRootInode, "file"))->ino)[0].block;
  for (uint32_t i = 0; i < 2; ++i) {
    EXPECT_EQ(c.get(c.store(i).store().erase(block)), Errno::OK);
    EXPECT_EQ(c.lastCopies.violations().size(), i);
  }
}

}  // namespace
}  // namespace dfs
