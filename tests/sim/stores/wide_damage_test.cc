// Histories in which a store has more damage than its lists hold, or loses whole files (H13, B15).

#include "fuse-client/vfs/past.h"
#include "tests/sim/stripe_history.h"

namespace dfs {
namespace {

struct WideDamage : History {
  static constexpr uint32_t kLargeBlock = 512U << 10;

  WideDamage(const SimShape& shape, std::optional<size_t> badBlocksMax = {})
      : History(shape, false) {
    quietLog();
    configureStore = [badBlocksMax](StorageOptions& options) {
      options.badBlocksMax = badBlocksMax;
    };
    create();
  }
  static SimShape shapeOf(uint8_t replicas) {
    return {.stores = replicas, .replicas = replicas, .blockBytes = kLargeBlock};
  }

  SimDisk& disk(uint32_t store) { return machineOf(storeName(store)).disk; }
  std::vector<std::string> filesIn(uint32_t store, const std::string& part) {
    auto paths = disk(store).files();
    std::erase_if(paths, [&](const auto& path) { return path.find(part) == std::string::npos; });
    return paths;
  }
  void put(const std::string& name, size_t bytes) {
    auto& text = model[name] = std::string(bytes, static_cast<char>('a' + model.size() % 26));
    text.replace(0, name.size(), name);
    auto made = make(0, name.c_str());
    ASSERT_EQ(write(0, made.opened.handle, text), Errno::OK);
    ASSERT_EQ(get(vfs(0).fsync(made.attr.ino, false)), Errno::OK);
    get(vfs(0).release(made.opened.handle));
  }
  void putSmallFiles(uint32_t count) {
    for (uint32_t i = 0; i < count; ++i) put("f" + std::to_string(i), 100);
    pass(31'000);  // a checkpoint
  }
  void zeroSegments(uint32_t store) {
    for (const auto& path : filesIn(store, "/segments/")) {
      for (auto offset : disk(store).writtenSectors(path))
        disk(store).damage(path, offset, SimDisk::Damage::ZEROED);
    }
  }
  void scrub(uint32_t store) { ASSERT_TRUE(done(10'000, commands.scrub(store))); }
  void setReplicas(uint8_t count) {
    auto connection = get<kj::Own<Connection>>(dialLeader());
    auto door = connection->bootstrap().castAs<schema::NameDoor>();
    auto request = door.adminRequest().send().getAdmin().orderRequest();
    request.setOrder(schema::Admin::Order::SET_REPLICAS);
    request.setReplicas(count);
    request.setForce(true);
    ASSERT_EQ(get(request.send().then([](auto answer) { return answer.getErr(); })), Errno::OK);
  }

  nlohmann::json report() { return nlohmann::json::parse(get<std::string>(status())); }
  bool says(const char* code) { return get<std::string>(status()).find(code) != std::string::npos; }
  bool comesToSay(const char* code) {
    for (int i = 0; i < 60 && !says(code); ++i) pass(1'000);
    return says(code);
  }
  bool reportsNoDamage() {  // at the first moment at which it does
    auto isClear = [this]() {
      auto text = get<std::string>(status());
      return std::ranges::none_of(
          std::array{"BLOCKS_BAD", "STORE_UNVERIFIED", "STORE_DOWN", "STORE_SYNCING"},
          [&](auto code) { return text.find(code) != std::string::npos; });
    };
    for (int i = 0; i < 1200 && !isClear(); ++i) pass(100);
    return isClear();
  }
  uint32_t unreadableFiles() {
    killClient(1);
    startClient(1);
    uint32_t count = 0;
    for (const auto& [name, text] : model) {
      auto handle = open(1, name.c_str());
      auto got = get(vfs(1).read(handle, 0, kReadBytesMax));
      count += !got.ok();
      if (got.ok()) EXPECT_TRUE(std::string(got->begin(), got->end()) == text) << name;
      get(vfs(1).release(handle));
    }
    return count;
  }
  uint32_t badBlocksOnDisk(uint32_t index) {
    auto& blocks = store(index).store();
    uint32_t count = 0;
    for (auto block : blocks.list(BlockId(), UINT32_MAX))
      count += get(blocks.verify(block)) != Errno::OK;
    return count;
  }

  std::map<std::string, std::string> model;
};

TEST(WideDamage, H13MoreBadBlocksThanAHeartbeatListsAreCountedAndRepairedAfterARestart) {
  constexpr uint32_t kFiles = schema::Registration::LISTED_BAD_BLOCKS_MAX + 100;
  WideDamage c(WideDamage::shapeOf(2));
  c.putSmallFiles(kFiles);
  c.zeroSegments(0);
  c.stopStore(1);
  c.pass(5'000);
  c.scrub(0);
  c.pass(10'000);
  EXPECT_EQ(c.report()["counts"]["badBlocks"], kFiles);
  c.killStore(0);
  c.startStore(0);
  c.pass(5'000);
  EXPECT_EQ(c.report()["counts"]["badBlocks"], kFiles);
  c.startStore(1);
  ASSERT_TRUE(c.reportsNoDamage());
  EXPECT_EQ(c.badBlocksOnDisk(0), 0U);
}

TEST(WideDamage, H13BadBlocksBeyondTheStoresListAreRepairedBeforeAReplicaIsDropped) {
  for (uint32_t damaged = 0; damaged < 2; ++damaged) {
    WideDamage c(WideDamage::shapeOf(2), 4);
    c.putSmallFiles(60);
    c.zeroSegments(damaged);
    c.stopStore(1 - damaged);
    c.pass(5'000);
    c.scrub(damaged);
    c.pass(10'000);
    EXPECT_TRUE(c.says("STORE_UNVERIFIED"));
    c.powerCutStore(damaged);
    c.startStore(damaged);
    c.pass(10'000);
    EXPECT_TRUE(c.says("STORE_UNVERIFIED"));
    c.setReplicas(1);
    c.startStore(1 - damaged);
    ASSERT_TRUE(c.reportsNoDamage());
    c.pass(30'000);
    EXPECT_EQ(c.badBlocksOnDisk(damaged), 0U);
    EXPECT_EQ(c.unreadableFiles(), 0U);
  }
}

TEST(WideDamage, H13DamageThatArrivesBehindAScrubIsFoundByAnotherRound) {
  WideDamage c(WideDamage::shapeOf(2));
  c.putSmallFiles(100);
  c.disk(0).setDelayUs(20'000, 20'000, 20'000, 20'000);
  auto reads = c.disk(0).readCount();
  c.scrub(0);
  while (c.disk(0).readCount() < reads + 50) c.pass(10);
  c.zeroSegments(0);
  ASSERT_TRUE(c.comesToSay("STORE_UNVERIFIED"));
  ASSERT_TRUE(c.reportsNoDamage());
  EXPECT_EQ(c.badBlocksOnDisk(0), 0U);
}

TEST(WideDamage, H13AnUnreadableListOfBadBlocksCausesAScrub) {
  WideDamage c(WideDamage::shapeOf(2));
  c.putSmallFiles(5);
  c.zeroSegments(0);
  c.stopStore(1);
  c.pass(5'000);
  c.scrub(0);
  c.pass(10'000);
  c.stopStore(0);
  ASSERT_TRUE(c.disk(0).damage(c.filesIn(0, "/bad-blocks").at(0), 0, SimDisk::Damage::UNREADABLE));
  c.startAll();
  c.pass(5'000);
  ASSERT_TRUE(c.reportsNoDamage());
  EXPECT_EQ(c.badBlocksOnDisk(0), 0U);
}

TEST(WideDamage, H13AllDamagedFilesAreCountedAlthoughAHeartbeatListsFewerLostBlocks) {
  constexpr uint32_t kFiles = schema::Registration::LISTED_BAD_BLOCKS_MAX + 100;
  WideDamage c(WideDamage::shapeOf(1));
  c.putSmallFiles(kFiles);
  c.zeroSegments(0);
  c.scrub(0);
  c.pass(60'000);
  EXPECT_EQ(c.report()["counts"]["lostBlocks"], kFiles);
  EXPECT_EQ(c.report()["counts"]["damagedFiles"], kFiles);
  EXPECT_FALSE(c.says("STORE_UNVERIFIED"));
}

TEST(WideDamage, B15AMissingOrShortFileIsRepairedWithoutAnyRead) {
  for (auto damage : {SimDisk::Damage::DELETED, SimDisk::Damage::TRUNCATED}) {
    for (const char* directory : {"/segments/", "/sums/"}) {
      for (bool hasCheckpoint : {true, false}) {
        SCOPED_TRACE(std::string(directory) + (hasCheckpoint ? "" : " in the log alone"));
        WideDamage c(WideDamage::shapeOf(2));
        c.pass(5'000);
        c.put("large", WideDamage::kLargeBlock);
        if (hasCheckpoint) c.pass(31'000);
        c.killStore(0);
        for (const auto& path : c.filesIn(0, directory)) c.disk(0).damage(path, 100, damage);
        c.startStore(0);
        c.pass(10'000);
        ASSERT_TRUE(c.reportsNoDamage());
        if (hasCheckpoint) EXPECT_TRUE(c.says("BLOCKS_MENDED") || c.says("STORE_RECORDS_DAMAGED"));
        EXPECT_EQ(c.badBlocksOnDisk(0), 0U);
      }
    }
  }
}

TEST(WideDamage, B15ALostFileIsNotForgottenByAStartThatIsCutShort) {
  for (uint64_t runMs : {5, 20, 50, 100}) {
    WideDamage c(WideDamage::shapeOf(2));
    c.putSmallFiles(5);
    c.stopStore(0);
    for (const auto& path : c.filesIn(0, "/segments/"))
      c.disk(0).damage(path, 0, SimDisk::Damage::DELETED);
    c.startStore(0);
    c.pass(runMs);
    c.killStore(0);
    c.startStore(0);
    c.pass(10'000);
    ASSERT_TRUE(c.reportsNoDamage());
    EXPECT_EQ(c.badBlocksOnDisk(0), 0U) << runMs;
  }
}

TEST(WideDamage, B15AFileThatCannotBeOpenedIsAvoidedAndItsBlocksAreRepaired) {
  for (const char* file :
       {"/segments/4k-000000", "/segments/000000", "/sums/000000", "/index/tree-a", "/alive"}) {
    SCOPED_TRACE(file);
    WideDamage c(WideDamage::shapeOf(2));
    c.putSmallFiles(5);
    c.put("large", WideDamage::kLargeBlock);
    c.pass(31'000);
    auto handle = c.open(0, "f0");  // an overwrite that is in the log
    ASSERT_EQ(c.write(0, handle, c.model["f0"].replace(0, 2, "xx")), Errno::OK);
    ASSERT_EQ(c.get(c.vfs(0).release(handle)), Errno::OK);
    c.pass(2'000);
    c.killStore(0);
    c.disk(0).failOpens(c.filesIn(0, file).at(0));
    for (const auto* round : {"first", "second"}) {
      c.startStore(0);
      c.pass(10'000);
      c.put(std::string(round) + " small", 100);
      c.put(std::string(round) + " large", WideDamage::kLargeBlock);
      c.pass(31'000);
      ASSERT_TRUE(c.reportsNoDamage());
      EXPECT_FALSE(c.says("STORE_BROKEN"));
      EXPECT_EQ(c.badBlocksOnDisk(0), 0U);
      c.stopStore(0);
    }
    EXPECT_TRUE(c.unexpectedEnds.empty());
  }
}

TEST(WideDamage, B15ALoneStoreLosesOnlyWhatIsInAFileThatCannotBeOpened) {
  WideDamage c(WideDamage::shapeOf(1));
  c.putSmallFiles(3);
  c.put("large", WideDamage::kLargeBlock);
  c.stopStore(0);
  c.disk(0).failOpens(c.filesIn(0, "/segments/4k-000000").at(0));
  c.startStore(0);
  c.pass(10'000);
  c.put("new", 100);
  auto handle = c.open(0, "f0");
  ASSERT_EQ(c.write(0, handle, c.model["f0"] = std::string(kUnitBytes, 'x')), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).release(handle)), Errno::OK);
  c.pass(31'000);
  EXPECT_EQ(c.unreadableFiles(), 2U);

  c.stopStore(0);
  c.disk(0).failOpens("");  // fsck has repaired the inode
  c.startStore(0);
  c.pass(10'000);
  EXPECT_EQ(c.unreadableFiles(), 0U);
}

TEST(WideDamage, W5AnIdleDiskThatTakesNoWritesLeavesService) {
  WideDamage c(WideDamage::shapeOf(2));
  c.pass(60'000);
  c.expectEnds(true);
  bool hasFailed = false;
  c.disk(0).failSyncs(true);
  for (int i = 0; i < 100 && !hasFailed; ++i) {
    c.pass(100);
    hasFailed = !c.storeRuns(0) || !c.store(0).ready();
  }
  EXPECT_TRUE(hasFailed);
}

TEST(WideDamage, H13MoreBadFragmentsThanTheListHoldsAreRebuiltAfterTheLossOfTheirFile) {
  StripeHistory c(4, {2, 1}, 12);
  c.configureStore = [](StorageOptions& options) { options.badBlocksMax = 2; };
  auto holder = c.otherHolders().at(0);
  c.stopStore(holder);
  for (const auto& path : c.diskOf(holder).files()) {
    if (path.find("/segments/") != std::string::npos)
      c.diskOf(holder).damage(path, 0, SimDisk::Damage::DELETED);
  }
  c.startStore(holder);
  c.pass(5'000);
  ASSERT_TRUE(c.eventually([&]() {
    return !c.reports("STORE_UNVERIFIED") && !c.reports("FRAGMENTS_BAD") &&
           !c.reports("BLOCKS_BAD");
  }));
  auto& blocks = c.store(holder).store();
  ASSERT_FALSE(blocks.list(kLastBlock, 1).empty());
  for (auto key : blocks.list(BlockId(), UINT32_MAX))
    EXPECT_EQ(c.get(blocks.verify(key)), Errno::OK);
  c.expectClean();
}

TEST(WideDamage, H2AReplacedStoreKeepsWhatItsChainHasLostSince) {
  WideDamage c({.stores = 3, .replicas = 2, .replaceAfterMs = 5'000});
  ASSERT_TRUE(c.get(c.vfs(0).past().keep(kRootInode, {0, 0}, {})).ok());
  c.putSmallFiles(1);
  auto ino = c.get(c.vfs(0).lookup(kRootInode, "f0"))->ino;
  auto placed = c.blocksOf(ino)[0];
  auto replaced = placed.stores[0];
  c.killStore(replaced);
  c.pass(60'000);
  auto holders = c.storesWith(placed.block);
  ASSERT_EQ(holders.size(), 2U);
  for (auto i : holders) c.zeroSegments(i);
  for (auto i : holders) c.scrub(i);
  ASSERT_TRUE(c.comesToSay("FILES_DAMAGED"));
  c.startStore(replaced);
  c.pass(30'000);
  EXPECT_EQ(c.get(c.store(replaced).store().verify(placed.block)), Errno::OK);

  ASSERT_TRUE(c.get(c.vfs(0).setattr(ino, {.size = true, .to = {.size = 0}}, nullptr, {})).ok());
  c.pass(60'000);
  EXPECT_EQ(c.storesWith(placed.block), std::vector<uint32_t>());
}

}  // namespace
}  // namespace dfs
