// Blocks that change their pool: a small file that grows (J3), and the conversion of files (J7).

#include "common/cluster/keeper_mark.h"
#include "fuse-client/vfs/offsite.h"
#include "fuse-client/vfs/policies.h"
#include "fuse-client/vfs/quotas.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

constexpr StoragePolicy kOnSsds{StorageClass::SSD, 0}, kOnDisks{StorageClass::HDD, 0};
constexpr StoragePolicy kOneReplica{StorageClass::ANY, 1};

struct HybridHistory : History {
  // Stores 0 and 2 are SSDs. Client 0 writes, client 1 converts, and client 2 reads.
  using File = Vfs::Created;
  static constexpr uint32_t kPiece = kSmallFileBytes / 2;

  static SimShape hybrid(uint32_t blockBytes = kBlockBytes) {
    return {.stores = 4,
            .clients = 3,
            .replicas = 2,
            .blockBytes = blockBytes,
            .delaysNames = true,
            .classes = {StorageClass::SSD, StorageClass::HDD}};
  }
  explicit HybridHistory(SimShape shape = hybrid(), uint64_t seed = 7)
      : History(kj::mv(shape), false, seed) {
    configureClient = [](uint32_t client, VfsOptions& options) { options.isCommand = client == 1; };
    create();
    directory = mkdir("d");
  }

  InodeId mkdir(const char* name) { return get(vfs(0).mkdir(kRootInode, name, 0755, {}))->ino; }
  void setPolicy(std::optional<StoragePolicy> policy) {
    ASSERT_EQ(get(vfs(1).policies().set(directory, policy, {}, {})), Errno::OK);
    pass(2'000);
  }
  File makeIn(InodeId parent, const std::string& name, uint32_t mode = 0644) {
    auto made = get(vfs(0).create(parent, name, mode, O_RDWR | O_CREAT, {}));
    KJ_REQUIRE(made.ok(), nameOf(made.err()));
    return *made;
  }
  File add(const std::string& name) { return makeIn(directory, name); }
  Errno put(const File& file, uint64_t offset, size_t bytes) {
    std::string text(bytes, 0);
    for (auto& c : text) c = static_cast<char>(world.random.next() | 1);
    auto data = kj::heapArray(reinterpret_cast<const kj::byte*>(text.data()), bytes);
    auto err = promptly(60'000, vfs(0).write(file.opened.handle, offset, kj::mv(data), {}, nullptr))
                   .value()
                   .err();
    auto& all = expected[file.attr.ino];
    if (err != Errno::OK) return err;
    all.resize(std::max<size_t>(all.size(), offset + bytes));
    all.replace(offset, bytes, text);
    return err;
  }
  Errno sync(const File& file) {
    return get(vfs(0).fsync(file.attr.ino, false, file.opened.handle));
  }
  File addSaved(const std::string& name, size_t bytes) {
    auto file = add(name);
    for (size_t at = 0; at < bytes; at += kWriteBytesMax)
      EXPECT_EQ(put(file, at, std::min<size_t>(bytes - at, kWriteBytesMax)), Errno::OK);
    EXPECT_EQ(sync(file), Errno::OK);
    return file;
  }
  bool isIntact(const File& file) {
    auto handle = get(vfs(2).open(file.attr.ino, O_RDONLY, {}))->handle;
    std::string found;
    for (;;) {
      auto got = get(vfs(2).read(handle, found.size(), kReadBytesMax));
      if (!got.ok() || got->size() == 0) break;
      found.append(got->begin(), got->end());
    }
    get(vfs(2).release(handle));
    return found == expected[file.attr.ino];
  }
  std::string classesOf(const File& file) {
    std::string all;  // a letter for each block
    for (auto& block : blocksOf(file.attr.ino)) all += className(block.pool.storageClass)[0];
    return all;
  }
  uint64_t blocksOn(StorageClass storageClass) {
    uint64_t count = 0;
    for (uint32_t i = 0; i < stores(); ++i)
      count += classOf(i) == storageClass ? store(i).store().blockCount() : 0;
    return count / 2;
  }
  bool settlesAt(uint64_t onSsds, uint64_t onDisks) {
    auto isThere = [&]() {
      return blocksOn(StorageClass::SSD) == onSsds && blocksOn(StorageClass::HDD) == onDisks;
    };
    return passUntil(isThere, 400'000);
  }

  std::map<InodeId, std::string> expected;
  InodeId directory;
};

struct ConversionHistory : HybridHistory {
  static constexpr uint32_t kBlock = 64U << 10;

  explicit ConversionHistory(uint64_t seed = 7, uint32_t blockBytes = kBlock)
      : HybridHistory(hybrid(blockBytes), seed) {
    setPolicy(kOnDisks);
    newKeeper();
  }
  void newKeeper() { keeper = *get(vfs(1).create(kRootInode, "", 0600, O_RDWR, {})); }
  void dropKeeper() {
    EXPECT_EQ(get(vfs(1).release(keeper.opened.handle)), Errno::OK);
    vfs(1).forget(keeper.attr.ino, 1);
  }
  kj::Promise<Outcome<ConversionStep>> step(const File& file, uint64_t offset = 0) {
    return client(1).call(vfs(1).policies().convert(file.attr.ino, offset, keeper.opened.handle));
  }
  Outcome<uint64_t> convert(const File& file) {
    uint64_t bytes = 0;
    for (std::optional<uint64_t> at = 0; at;) {
      auto done = get(step(file, *at));
      if (!done.ok()) return done.err();
      bytes += done->bytes;
      at = done->next;
    }
    return bytes;
  }
  FilePlacement placementOf(const File& file) {
    return *get(vfs(1).policies().placement(file.attr.ino));
  }

  File keeper;
};

// --- J3 ---

TEST(ConversionHistories, J3AFileWrittenInOneGoNeverTouchesTheSsds) {
  HybridHistory c;
  EXPECT_EQ(c.classesOf(c.addSaved("small", kSmallFileBytes)), "s");
  auto file = c.add("large");
  for (uint32_t i = 0; i < 8; ++i) ASSERT_EQ(c.put(file, i * c.kPiece, c.kPiece), Errno::OK);
  ASSERT_EQ(c.sync(file), Errno::OK);
  EXPECT_EQ(c.classesOf(file), "h");
  EXPECT_EQ(c.statistics(0)["stores"]["bytesWritten"], 10 * c.kPiece);
  EXPECT_TRUE(c.isIntact(file));
}

TEST(ConversionHistories, J3AFileThatGrowsSlowlyMovesWithItsHoles) {
  HybridHistory c;
  auto file = c.add("f");
  ASSERT_EQ(c.put(file, 5 * kUnitBytes, kUnitBytes), Errno::OK);
  ASSERT_EQ(c.put(file, 7 * kUnitBytes, 100), Errno::OK);
  c.pass(500);
  ASSERT_EQ(c.blocksOn(StorageClass::SSD), 1U);
  ASSERT_EQ(c.put(file, kSmallFileBytes, kUnitBytes), Errno::OK);
  ASSERT_EQ(c.sync(file), Errno::OK);
  EXPECT_EQ(c.classesOf(file), "h");
  EXPECT_EQ(c.store(1).store().allocated(c.blocksOf(file.attr.ino)[0].block).count(), 3U);
  EXPECT_TRUE(c.isIntact(file));
  EXPECT_TRUE(c.settlesAt(0, 1));
}

TEST(ConversionHistories, J3APowerCutAroundTheMoveLosesNothing) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    SCOPED_TRACE(seed);
    HybridHistory c(HybridHistory::hybrid(), seed);
    auto cut = [&c](uint32_t first) {
      for (uint32_t i : {first, first + 2}) c.powerCutStore(i);
      for (uint32_t i : {first, first + 2}) c.startStore(i);
    };
    auto file = c.add("f");
    ASSERT_EQ(c.put(file, 0, c.kPiece), Errno::OK);
    c.pass(100);
    if (seed % 4 == 0) cut(0);
    EXPECT_EQ(c.put(file, c.kPiece, kSmallFileBytes), Errno::OK);
    c.pass(seed);
    if (seed % 4 != 0) cut(seed % 4 == 1 ? 1 : 0);
    c.expectLostWrites();
    EXPECT_EQ(c.sync(file), Errno::OK);
    EXPECT_TRUE(c.isIntact(file));
  }
}

TEST(ConversionHistories, J3ACommitBesideTheMoveKeepsWhatItHasSynced) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    HybridHistory c(HybridHistory::hybrid(), seed);
    auto file = c.add("f");
    ASSERT_EQ(c.put(file, 0, c.kPiece), Errno::OK);
    c.pass(100);
    // A direct write is not acknowledged early, so the commit does not wait for it.
    auto direct = c.get(c.vfs(0).open(file.attr.ino, O_RDWR | O_DIRECT, {}))->handle;
    std::string more(kSmallFileBytes, 'x');
    auto data = kj::heapArray(reinterpret_cast<const kj::byte*>(more.data()), more.size());
    auto writing = c.vfs(0).write(direct, c.kPiece, kj::mv(data), {}, nullptr);
    c.expected[file.attr.ino] += more;
    c.pass(seed - 1);
    auto syncing = c.vfs(0).syncAll();
    ASSERT_TRUE(c.get(kj::mv(writing)).ok());
    ASSERT_TRUE(c.done(60'000, kj::mv(syncing)));
    ASSERT_EQ(c.sync(file), Errno::OK);
    c.restartAfterPowerCut();
    EXPECT_TRUE(c.isIntact(file));
    bool moved = c.classesOf(file) == "h";
    EXPECT_TRUE(c.settlesAt(moved ? 0 : 1, moved ? 1 : 0));
  }
}

TEST(ConversionHistories, J3TheNextSessionReplaysAMovedFileUnderItsPolicy) {
  HybridHistory c;
  c.setPolicy(kOnSsds);
  auto fast = c.add("fast"), grown = c.makeIn(kRootInode, "grown");
  for (auto* file : {&fast, &grown}) ASSERT_EQ(c.put(*file, 0, c.kPiece), Errno::OK);
  c.pass(100);
  for (auto* file : {&fast, &grown}) ASSERT_EQ(c.put(*file, c.kPiece, kSmallFileBytes), Errno::OK);
  c.pass(100);
  c.isolate(c.clientName(0));
  EXPECT_TRUE(c.get(c.vfs(2).getattr(fast.attr.ino)).ok());  // evicts it
  c.unisolate(c.clientName(0));
  c.pass(20'000);
  for (auto* file : {&fast, &grown}) {
    EXPECT_EQ(c.sync(*file), Errno::OK);
    EXPECT_TRUE(c.isIntact(*file));
  }
  EXPECT_EQ(c.classesOf(fast), "s");
  EXPECT_EQ(c.classesOf(grown), "h");
  EXPECT_TRUE(c.settlesAt(1, 1));
}

TEST(ConversionHistories, J3FullSsdsFailOnlyWritesThatAskForThem) {
  auto shape = HybridHistory::hybrid();
  shape.ssdDiskBytes = 96U << 20;
  HybridHistory c(shape);
  c.setPolicy(kOnSsds);
  auto large = c.makeIn(kRootInode, "large"), fast = c.add("fast");
  auto err = Errno::OK;
  for (uint64_t at = 0; err == Errno::OK; at += kWriteBytesMax) {
    ASSERT_LT(at, shape.ssdDiskBytes);
    ASSERT_EQ(c.put(large, 0, kSmallFileBytes + 1), Errno::OK);  // the hard disks report their room
    auto began = c.client(0).process->env.clock.bootMs();
    err = c.put(fast, at, kWriteBytesMax);
    EXPECT_LT(c.client(0).process->env.clock.bootMs() - began, 3'000U);
  }
  EXPECT_EQ(err, Errno::NO_SPACE);
  EXPECT_EQ(c.sync(fast), Errno::OK);
  EXPECT_LT(c.get(c.vfs(0).statfs(c.directory))->bytes, shape.ssdDiskBytes + 1);
  EXPECT_GT(c.get(c.vfs(0).statfs(kRootInode))->bytesFree, shape.ssdDiskBytes);
  for (int i = 0; i < 40; ++i) {
    auto small = c.makeIn(kRootInode, "small" + std::to_string(i));
    ASSERT_EQ(c.put(small, 0, kSmallFileBytes), Errno::OK);
    ASSERT_EQ(c.sync(small), Errno::OK);
  }
  auto early = c.makeIn(kRootInode, "early");
  for (uint32_t i = 0; i < c.stores(); ++i) c.isolateFromAll(c.storeName(i));
  EXPECT_TRUE(
      c.promptly(100, c.client(0).call(c.writing(0, early.opened.handle, "x"))).has_value());
}

TEST(ConversionHistories, J3NewFilesAvoidADeadDiskWithSingleReplicas) {
  HybridHistory c;
  c.setPolicy(kOneReplica);
  for (int i = 0; i < 4; ++i) c.addSaved("before" + std::to_string(i), kSmallFileBytes + i % 2);
  for (uint32_t i : {0, 1}) c.killStore(i);
  for (int i = 0; i < 12; ++i) {
    auto file = c.addSaved("after" + std::to_string(i), kSmallFileBytes + i % 2);
    EXPECT_TRUE(c.isIntact(file));
    EXPECT_EQ(c.blocksOf(file.attr.ino)[0].pool.replicas, 1);
  }
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  c.pass(30'000);
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

TEST(ConversionHistories, J4PredictedFilesAndRenamesFollowThePolicy) {
  HybridHistory c;
  c.setPolicy(kOnDisks);
  auto plain = c.mkdir("plain");
  auto inner = c.get(c.vfs(0).mkdir(c.directory, "inner", 0755, {}))->ino;
  for (int i = 0; i < 5; ++i) {
    inner = c.get(c.vfs(0).mkdir(inner, "inner", 0755, {}))->ino;
    auto file = c.makeIn(inner, "f");
    ASSERT_EQ(c.put(file, 0, 100), Errno::OK);
    EXPECT_EQ(c.get(c.vfs(0).rename(inner, "f", plain, "f", 0, {})), Errno::X_DEV);
    ASSERT_EQ(c.sync(file), Errno::OK);
    EXPECT_EQ(c.classesOf(file), "h");
  }
}

// --- J7 ---

TEST(ConversionHistories, J7OnlyThePlaceOfTheBytesChanges) {
  ConversionHistory c;
  auto file = c.makeIn(c.directory, "f", 06755);
  auto ino = file.attr.ino;
  ASSERT_EQ(c.put(file, 0, 11 * c.kBlock), Errno::OK);
  for (uint64_t unit : {2, 4, 15})
    ASSERT_EQ(c.put(file, 13 * c.kBlock + unit * kUnitBytes, kUnitBytes), Errno::OK);
  ASSERT_EQ(
      c.get(c.vfs(0).fallocate(file.opened.handle, SpaceChange::ALLOCATE,
                               13 * c.kBlock + 8 * kUnitBytes, 2 * kUnitBytes, true, nullptr)),
      Errno::OK);
  ASSERT_EQ(c.put(file, 1500 * c.kBlock, 10), Errno::OK);
  ASSERT_EQ(c.sync(file), Errno::OK);
  auto before = *c.get(c.vfs(2).getattr(ino));
  auto units = c.store(1).store().allocated(c.blocksOf(ino)[11].block);
  ASSERT_EQ(c.get(c.vfs(1).quotas().set(kRootInode, {before.allocated}, {})), Errno::OK);
  EXPECT_EQ(c.placementOf(file).misplacedBytes, 0U);

  c.setPolicy(kOnSsds);
  EXPECT_EQ(c.placementOf(file).policy, kOnSsds);
  EXPECT_EQ(c.placementOf(file).misplacedBytes, before.allocated);
  EXPECT_EQ(c.placementOf(file).underReplicatedBytes, 0U);
  auto first = *c.get(c.step(file));
  EXPECT_EQ(first.bytes, 8 * c.kBlock);
  EXPECT_EQ(first.next, 8 * c.kBlock);
  auto rest = c.convert(file);
  ASSERT_EQ(rest.err(), Errno::OK);
  EXPECT_EQ(*rest, before.allocated - first.bytes);
  EXPECT_EQ(c.placementOf(file).misplacedBytes, 0U);
  EXPECT_EQ(c.classesOf(file), std::string(13, 's'));
  EXPECT_EQ(c.store(0).store().allocated(c.blocksOf(ino)[11].block), units);
  auto after = *c.get(c.vfs(2).getattr(ino));
  auto facts = [](const Attr& a) {
    return std::tuple(a.mode, a.size, a.allocated, a.atime, a.mtime, a.ctime);
  };
  EXPECT_TRUE(facts(after) == facts(before));
  EXPECT_EQ(after.mode, 06755U);
  EXPECT_TRUE(c.isIntact(file));

  c.pass(120'000);
  EXPECT_EQ(c.blocksOn(StorageClass::HDD), 13U);
  c.dropKeeper();
  EXPECT_TRUE(c.settlesAt(13, 0));
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

TEST(ConversionHistories, J7AMarkedKeeperOutlastsItsSessionUntilTheNextBackup) {
  for (uint64_t everySec : {0, 300}) {
    SCOPED_TRACE(everySec);
    ConversionHistory c;
    c.configureName = [everySec](uint32_t, NameServerOptions& options) {
      options.backups.everySec = everySec;
    };
    auto file = c.addSaved("f", size_t{3} * c.kBlock);
    c.setPolicy(kOnSsds);
    auto marking =
        c.vfs(1).setxattr(c.keeper.attr.ino, kKeeperMark, nullptr, Vfs::Replace::EITHER, {});
    ASSERT_EQ(c.get(kj::mv(marking)), Errno::OK);
    ASSERT_TRUE(c.get<bool>(c.member(0)->leader()->backups.backUp()));
    ASSERT_EQ(c.convert(file).err(), Errno::OK);
    c.killClient(1);
    c.pass(30'000);
    c.killNames();
    c.startNames();
    c.pass(120'000);
    EXPECT_EQ(c.blocksOn(StorageClass::HDD), 3U);

    auto& backups = c.member(0)->leader()->backups;
    auto before = backups.status().newest;
    auto isFreed = [&c]() { return c.blocksOn(StorageClass::HDD) == 0; };
    EXPECT_TRUE(c.passUntil(isFreed, everySec == 0 ? 3'700'000 : 300'000));
    EXPECT_TRUE(backups.status().newest != before);
    EXPECT_TRUE(c.isIntact(file));
  }
}

TEST(ConversionHistories, J7UnderAutoASmallFileGoesToSsds) {
  ConversionHistory c;
  c.setPolicy(StoragePolicy{StorageClass::HDD, 1});
  auto small = c.addSaved("small", 100), large = c.addSaved("large", 5 * c.kBlock);
  c.setPolicy({});
  EXPECT_EQ(c.placementOf(large).underReplicatedBytes, 5 * c.kBlock);
  for (auto* file : {&small, &large}) {
    EXPECT_EQ(c.convert(*file).err(), Errno::OK);
    EXPECT_TRUE(c.isIntact(*file));
  }
  EXPECT_EQ(c.classesOf(small), "s");
  EXPECT_EQ(c.classesOf(large), "hhhhh");
  EXPECT_EQ(c.blocksOf(large.attr.ino)[0].stores.size(), 2U);
}

TEST(ConversionHistories, J7AWriterBesideItLosesNothing) {
  ConversionHistory c;
  auto file = c.addSaved("f", 40 * c.kBlock);
  c.setPolicy(kOnSsds);
  for (std::optional<uint64_t> at = 0; at;) {
    auto stepping = c.step(file, *at).eagerlyEvaluate(nullptr);
    for (int i = 0; i < 4; ++i) {
      c.pass(c.world.random.below(20));
      ASSERT_EQ(c.put(file, c.world.random.below(39 * c.kBlock), 5'000), Errno::OK);
    }
    auto done = c.get(kj::mv(stepping));
    ASSERT_EQ(done.err(), Errno::OK);
    at = done->next;
  }
  ASSERT_EQ(c.sync(file), Errno::OK);
  EXPECT_EQ(c.classesOf(file), std::string(40, 's'));
  EXPECT_TRUE(c.isIntact(file));
}

TEST(ConversionHistories, J7AnUnreachableHolderIsSkippedAndKeepsItsSession) {
  ConversionHistory c;
  auto file = c.addSaved("f", c.kBlock);
  c.setPolicy(kOnSsds);
  ASSERT_EQ(c.put(file, 0, 10), Errno::OK);
  auto sessions = KJ_ASSERT_NONNULL(c.view()).sessions;
  c.isolate(c.clientName(0));
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(c.get(c.vfs(1).policies().placement(file.attr.ino), 1'000)->misplacedBytes, c.kBlock);
    EXPECT_EQ(c.get(c.step(file), 6'000).err(), Errno::BUSY);
    c.pass(12'000);
  }
  EXPECT_EQ(KJ_ASSERT_NONNULL(c.view()).sessions, sessions);
  c.unisolate(c.clientName(0));
  ASSERT_EQ(c.sync(file), Errno::OK);
  EXPECT_EQ(c.convert(file).err(), Errno::OK);
  EXPECT_TRUE(c.isIntact(file));
}

TEST(ConversionHistories, J7AMirrorIsConvertedAndStaysReadOnly) {
  ConversionHistory c;
  auto file = c.addSaved("f", 2 * c.kBlock);
  c.setPolicy(kOnSsds);
  MirrorInfo mirror;
  mirror.directory = c.directory;
  mirror.id = 1;
  mirror.everySec = 60;
  mirror.keep = 1;
  ASSERT_EQ(c.get(c.vfs(2).offsite().addMirror(mirror, {})).err(), Errno::OK);
  EXPECT_EQ(c.convert(file).err(), Errno::OK);
  EXPECT_EQ(c.classesOf(file), "ss");
  auto opened = c.get(c.vfs(1).open(file.attr.ino, O_RDWR, {}));
  EXPECT_EQ(opened.ok() ? c.write(1, opened->handle, "x") : opened.err(), Errno::RO_FS);
  EXPECT_TRUE(c.isIntact(file));
}

TEST(ConversionHistories, J7LostUnitsStayLostAndALostBlockKeepsItsRow) {
  ConversionHistory c(7, kBlockBytes);
  auto rotten = c.addSaved("rotten", 8 * kUnitBytes);
  c.pass(40'000);  // until the intent logs no longer hold these bytes
  for (uint32_t i : {1, 3}) {
    auto& disk = c.machineOf(c.storeName(i)).disk;
    for (auto& path : disk.files()) {
      if (path.find("/segments/64k-") != std::string::npos) disk.flipBit(path, 2 * kUnitBytes, 1);
    }
  }
  auto missing = c.addSaved("missing", 100);
  auto block = c.blocksOf(missing.attr.ino)[0].block;
  for (uint32_t i : {1, 3}) ASSERT_EQ(c.get(c.store(i).store().erase(block)), Errno::OK);
  c.setPolicy(kOnSsds);
  EXPECT_EQ(c.convert(missing).err(), Errno::IO);
  EXPECT_EQ(c.blocksOf(missing.attr.ino)[0].block, block);
  EXPECT_EQ(c.convert(rotten).err(), Errno::OK);
  EXPECT_EQ(c.classesOf(rotten), "s");
  auto handle = c.get(c.vfs(2).open(rotten.attr.ino, O_RDONLY, {}))->handle;
  for (uint32_t unit = 0; unit < 8; ++unit) {
    auto got = c.get(c.vfs(2).read(handle, unit * kUnitBytes, kUnitBytes));
    ASSERT_EQ(got.err(), unit == 2 ? Errno::IO : Errno::OK) << unit;
    if (!got.ok()) continue;
    EXPECT_TRUE(std::string(got->begin(), got->end()) ==
                c.expected[rotten.attr.ino].substr(unit * kUnitBytes, kUnitBytes));
  }
}

TEST(ConversionHistories, J7ChainsThatAreDownEndAStepSoon) {
  for (uint32_t first : {0, 1}) {
    ConversionHistory c;
    auto file = c.addSaved("f", 3 * c.kBlock);
    c.setPolicy(kOnSsds);
    for (uint32_t i : {first, first + 2}) c.killStore(i);
    EXPECT_EQ(c.get(c.step(file), 20'000).err(), Errno::AGAIN);
    c.startAll();
    ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
    EXPECT_EQ(c.convert(file).err(), Errno::OK);
    EXPECT_TRUE(c.isIntact(file));
    c.dropKeeper();
    EXPECT_TRUE(c.settlesAt(3, 0));
  }
}

TEST(ConversionHistories, J7ACrashAtAnyPointLeavesOldOrNewRowsAndNoOrphans) {
  const char* seeds = getenv("DFS_SIM_SEEDS");
  std::set<std::string> states;
  for (uint64_t seed = 1; seed <= (seeds == nullptr ? 10 : std::stoul(seeds)); ++seed) {
    SCOPED_TRACE(seed);
    ConversionHistory c(seed);
    auto file = c.addSaved("f", 3 * c.kBlock);
    c.setPolicy(kOnSsds);
    auto stepping = attempt(c.step(file)).eagerlyEvaluate(nullptr);
    c.pass(seed % 10 == 0 ? 200 : (seed * 2 - 1) % 23);  // a step takes a few milliseconds
    switch (seed % 5) {
      case 0:
        c.killClient(1);
        break;
      case 1:
        c.powerCutAll();
        break;
      case 2:
        c.powerCutNames();
        break;
      case 3:
        for (uint32_t i : {0, 2}) c.powerCutStore(i);
        break;
      default:
        c.isolate(c.clientName(1));
        EXPECT_TRUE(
            c.get(c.vfs(2).getattr(file.attr.ino)).ok());  // evicts it, if it holds the file
        c.unisolate(c.clientName(1));
    }
    c.startAll();
    c.get(kj::mv(stepping), 120'000);
    c.pass(30'000);
    EXPECT_TRUE(c.isIntact(file));
    states.insert(c.classesOf(file));

    c.killClient(1);
    c.startClient(1);
    c.pass(1'000);
    c.newKeeper();
    EXPECT_TRUE(c.get(c.vfs(2).getattr(file.attr.ino)).ok());
    ASSERT_EQ(c.convert(file).err(), Errno::OK);
    c.dropKeeper();
    ASSERT_TRUE(c.settlesAt(3, 0))
        << c.blocksOn(StorageClass::SSD) << " " << c.blocksOn(StorageClass::HDD);
    EXPECT_TRUE(c.isIntact(file));
    ASSERT_EQ(c.fsck(), std::vector<std::string>());
  }
  EXPECT_EQ(states, (std::set<std::string>{"hhh", "sss"}));
}

}  // namespace
}  // namespace dfs
