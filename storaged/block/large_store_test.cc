// What a store of format 5 costs where it has many blocks, counted on a simulated disk; its conversion; its shortages.

#include "tests/support/storaged/index_audit.h"
#include "tests/support/storaged/test_store.h"

namespace dfs::store_test {
namespace {

struct ManyBlocks : World {
  explicit ManyBlocks(uint64_t count, Format format = Format::TREE, uint64_t seed = 1)
      : World(seed, uint64_t{1} << 32, format) {
    for (uint64_t n = 1; n <= count; ++n) put(n);
  }
  static BlockId id(uint64_t n) { return {ChainId(1 + n % 3), n}; }
  void put(uint64_t n) {
    // Every hundredth has more sums than fit into its record.
    auto text =
        std::string(n % 100 == 0 ? 70 * kUnitBytes : 10, 'x') + std::to_string(n * ++versions[n]);
    ASSERT_EQ(apply(id(n), versions[n], 0, texts[n] = text, 0), Errno::OK);
    store->commit(id(n), {1, versions[n]});
  }
  void erase(uint64_t n) {
    ASSERT_EQ(store->erase(id(n)).wait(sim.scope), Errno::OK);
    texts.erase(n);
  }
  void restart() {
    store->close().wait(sim.scope);
    kill();
    open();
  }
  void check() {
    std::set<BlockId> expected;
    for (auto& [n, text] : texts) {
      expected.insert(id(n));
      auto got = read(id(n), 0, kReadBytesMax);
      ASSERT_TRUE(got.ok() && *got == text) << n;
    }
    EXPECT_EQ(store->list(BlockId(), UINT32_MAX), std::vector(expected.begin(), expected.end()));
    EXPECT_EQ(auditIndex(*store), "");
  }
  RangeDigests digests(uint8_t bits = kRangeBits[0]) {
    return store->rangeDigests(BlockId(ChainId(1), 0), bits).wait(sim.scope)->value();
  }

  std::map<uint64_t, std::string> texts;
  std::map<uint64_t, uint64_t> versions;
};

TEST(LargeStore, AStartDoesNoWorkPerBlockAndNoRequestMakesTheLoopWaitForTheDisk) {
  ManyBlocks w(2000);
  auto& disk = w.machine().disk;
  for (uint64_t n = 1; n <= 2000; n += 2) w.erase(n);
  for (bool crashes : {false, true}) {
    w.restart();
    auto reads = disk.readCount(), punches = disk.punchCount();
    if (crashes) w.powerCut();
    crashes ? w.open() : w.restart();
    w.sim.pass(100'000);
    EXPECT_LT(disk.readCount() - reads, 60U);
    EXPECT_LT(disk.punchCount() - punches, crashes ? 40U : 8U);
  }
  w.restart();
  auto blocking = disk.blockingReads();
  for (uint64_t n = 100; n <= 2000; n += 100) {
    ASSERT_EQ(w.all(w.id(n)), w.texts[n]);
    w.put(n - 2);
    w.erase(n - 50);
  }
  w.sim.pass(40'000);
  EXPECT_LE(disk.blockingReads() - blocking, 1U) << "the first free slot";
  EXPECT_EQ(auditSlots(*w.store), "");
}

TEST(LargeStore, B11AConversionUnderLoadSurvivesPowerCutsAndEndsWithTheDigestsOfANewStore) {
  std::map<uint64_t, uint64_t> versions;
  std::map<uint8_t, RangeDigests> converted;
  {
    ManyBlocks w(1500, Format::LMDB);
    EXPECT_FALSE(w.store->rangeDigests(BlockId(ChainId(1), 0), kRangeBits[0])
                     .wait(w.sim.scope)
                     ->has_value());
    w.upgrade();
    uint32_t cutsAmid = 0;
    for (auto last = w.store->condition(); w.store->condition().format != kStoreFormat;) {
      auto n = 1 + w.sim.random.below(1600);
      w.sim.random.chance(30) ? w.erase(n) : w.put(n);
      auto left = w.store->condition().blocksToConvert;
      if (left == 0 || left + 500 > last.blocksToConvert) continue;
      last = w.store->condition();
      w.restart();  // keeps the progress
      EXPECT_LE(w.store->condition().blocksToConvert, left);
      w.put(n);
      ASSERT_EQ(w.sync(), Errno::OK);
      w.powerCut();
      w.open();
      w.store->commit(w.id(n), {1, w.versions[n]});
      ++cutsAmid;
      EXPECT_EQ(w.store->list(BlockId(), UINT32_MAX).size(), w.texts.size());
    }
    EXPECT_GT(cutsAmid, 0U);
    w.check();
    w.restart();
    EXPECT_TRUE(w.machine().disk.copy().kvs.empty()) << "the old index is deleted";
    for (auto block : w.store->uncertain())
      w.store->commit(block, KJ_ASSERT_NONNULL(w.store->find(block)).at);
    for (const auto& entry : w.texts) versions[entry.first] = w.versions[entry.first];
    for (auto bits : {40, 20, 14}) converted[bits] = w.digests(bits);
  }
  ManyBlocks fresh(0);
  for (auto [n, version] : versions) {
    fresh.versions[n] = version - 1;
    fresh.put(n);
  }
  for (const auto& [bits, digests] : converted) EXPECT_EQ(fresh.digests(bits), digests);
  fresh.put(3);
  EXPECT_NE(fresh.digests(), converted[40]);
}

TEST(LargeStore, DuringTheConversionTheIndexIsAMapWhateverIsErased) {
  World w(2, 512 << 20, Format::LMDB);
  auto& kv = kj::downcast<block::DiskBlockStore>(*w.store).parts().kv;
  auto& random = w.sim.random;
  auto table = [&]() { return random.chance(50) ? block::kCountTable : block::kUserTable; };
  std::map<std::pair<KvTable, std::string>, std::string> model;
  auto put = [&]() {
    std::pair key(table(), block::slotKey(random.below(300)));
    kv.put(key.first, block::bytesOf(key.second),
           block::bytesOf(model[key] = std::to_string(random.next())));
  };
  for (int i = 0; i < 600; ++i) put();
  ASSERT_EQ(kv.createTree().wait(w.sim.scope), Errno::OK);
  kv.lmdb().beginConversion();
  for (auto next = kv.lmdb().nextToConvert(); next; next = kv.lmdb().nextToConvert()) {
    kv.lmdb().convert(*next);
    if (random.chance(50)) put();
    for (int erases = 0; erases < 3; ++erases) {
      std::pair key(table(), block::slotKey(random.below(300)));
      ASSERT_EQ(kv.erase(key.first, block::bytesOf(key.second)), model.erase(key) != 0);
    }
    std::pair from(table(), block::slotKey(random.below(300)));
    auto at = kv.from(from.first, block::bytesOf(from.second));
    for (auto entry = model.lower_bound(from);
         entry != model.end() && entry->first.first == from.first; ++entry, at->next())
      ASSERT_TRUE(at->valid() && at->key() == block::bytesOf(entry->first.second) &&
                  at->value() == block::bytesOf(entry->second));
    ASSERT_FALSE(at->valid());
  }
  kv.lmdb().endConversion();
  EXPECT_FALSE(kv.from(block::kErasedTable, {})->valid());
}

TEST(LargeStore, DamagedSumsAreRestoredFromTheData) {
  for (bool isInReplay : {false, true}) {
    ManyBlocks w(0);
    w.put(300);
    w.restart();
    if (isInReplay) {
      ASSERT_EQ(w.apply(w.id(300), 2, 0, "y"), Errno::OK);
      w.texts[300][0] = 'y';
    }
    w.kill();
    ASSERT_TRUE(w.machine().disk.damage("/store/sums/000000", 9, SimDisk::Damage::UNREADABLE));
    w.open();
    w.check();
    EXPECT_EQ(w.store->condition().damages, 1U);
    w.restart();
    w.check();
    EXPECT_EQ(w.store->condition().damages, 0U);
    EXPECT_EQ(auditSlots(*w.store), "");
  }
}

TEST(LargeStore, ReadsUseCachedSumsAndAScrubFindsTheirSlotDamaged) {
  ManyBlocks w(0);
  w.put(300);
  w.restart();
  EXPECT_EQ(*w.read(w.id(300), 0, 3), "xxx");
  ASSERT_TRUE(w.machine().disk.damage("/store/sums/000000", 9, SimDisk::Damage::UNREADABLE));
  EXPECT_EQ(*w.read(w.id(300), 70 * kUnitBytes - 1, 4), "x300");
  EXPECT_EQ(w.store->condition().damages, 0U);
  EXPECT_EQ(w.store->verify(w.id(300)).wait(w.sim.scope), Errno::OK);
  EXPECT_EQ(w.store->condition().damages, 1U);
  w.restart();
  w.check();
  EXPECT_EQ(w.store->condition().damages, 0U);
}

TEST(LargeStore, CachedSumsFollowOverwritesAndHoles) {
  // The oracle is a string. Checkpoints move the sums to other slots, and free the old ones.
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    ManyBlocks w(0, Format::TREE, seed);
    SimRandom random(seed);
    w.put(300);
    auto& text = w.texts[300];
    for (int round = 0; round < 30; ++round) {
      auto at = static_cast<uint32_t>(random.between(0, 200 * kUnitBytes));
      std::string part(random.between(1, 3 * kUnitBytes), "\0abc"[random.between(0, 3)]);
      ASSERT_EQ(w.apply(w.id(300), ++w.versions[300], at, part), Errno::OK);
      w.store->commit(w.id(300), {1, w.versions[300]});
      text.resize(std::max(text.size(), at + part.size()));
      text.replace(at, part.size(), part);
      if (random.chance(60)) w.sim.pass(31'000);  // a checkpoint
      for (int i = 0; i < 10; ++i) {
        auto from = static_cast<uint32_t>(i == 9 ? at : random.between(0, text.size() - 1));
        auto got = w.read(w.id(300), from, 3 * kUnitBytes);
        ASSERT_TRUE(got.ok() && *got == text.substr(from, 3 * kUnitBytes)) << seed << " " << round;
      }
    }
  }
}

TEST(LargeStore, DamagedSumsOfDamagedDataCostOneBlockAndNeverReadAsZeros) {
  for (auto damage :
       {SimDisk::Damage::FLIPPED_BIT, SimDisk::Damage::ZEROED, SimDisk::Damage::UNREADABLE}) {
    ManyBlocks w(0);
    for (uint64_t n : {300, 600}) w.put(n);
    w.restart();
    for (const auto* path : {"/store/sums/000000", "/store/segments/000000"})
      ASSERT_TRUE(w.machine().disk.damage(path, 9, damage));
    EXPECT_EQ(w.all(w.id(300)), "error corrupt");
    EXPECT_EQ(w.all(w.id(600)), w.texts[600]);
    EXPECT_EQ(w.store->condition().damages, 1U);
    ASSERT_EQ(w.apply(w.id(300), 2, 0, std::string(kUnitBytes, 'n')), Errno::OK);
    w.restart();
    EXPECT_EQ(*w.read(w.id(300), 0, 3), "nnn");
    EXPECT_EQ(w.read(w.id(300), kUnitBytes, 3).err(), Errno::CORRUPT);
  }
}

TEST(LargeStore, AMissingGroupOfSumsInTheOlderFormatIsNoHole) {
  ManyBlocks w(0, Format::LMDB);
  w.put(100);
  w.store->close().wait(w.sim.scope);
  w.store = nullptr;
  {
    auto index = w.process->env.disk.openKv("index").wait(w.sim.scope);
    ASSERT_TRUE(index->erase(block::kSumTable, block::bytesOf(block::sumKey(w.id(100), 1))));
    ASSERT_EQ(index->commit().wait(w.sim.scope), Errno::OK);
  }
  w.open();
  for (int conversions = 0; conversions < 2; ++conversions) {
    EXPECT_EQ(w.read(w.id(100), 20 * kUnitBytes, 3).err(), Errno::CORRUPT);
    EXPECT_EQ(*w.read(w.id(100), 0, 3), "xxx");
    w.upgrade();
    w.awaitConversion();
  }
}

TEST(LargeStore, ADirectoryWithOnlyItsSmallFilesLeftIsKnownToBeNew) {
  ManyBlocks w(1);
  w.restart();
  EXPECT_FALSE(w.store->condition().isNew);
  w.kill();
  auto remove = [&](const std::string& folder) {
    for (const auto& path : w.machine().disk.files()) {
      if (path.starts_with(folder)) w.machine().disk.damage(path, 0, SimDisk::Damage::DELETED);
    }
  };
  remove("/store/index/");
  EXPECT_NE(kj::runCatchingExceptions([&]() { w.open(); }), nullptr) << "it has blocks";
  remove("/store/segments/");
  w.open();
  EXPECT_TRUE(w.store->condition().isNew);
  EXPECT_EQ(w.store->condition().format, kStoreFormat);
  w.put(1);
  w.restart();
  w.check();
}

TEST(LargeStore, FewDescriptorsAreEnough) {
  // A limit that it knows of, and one that it runs into.
  for (size_t told : {size_t{4}, SIZE_MAX}) {
    World w(1);
    w.machine().disk.setOpenFilesMax(told, 12);
    w.kill();
    w.open();
    for (uint64_t n = 1; n <= 320; ++n)
      ASSERT_EQ(w.apply(BlockId(ChainId(1), n), 1, 1U << 20, "thin"), Errno::OK);
    EXPECT_EQ(w.store->condition().isOutOfDescriptors, told == SIZE_MAX);
    w.kill();
    w.open();
    for (uint64_t n = 1; n <= 320; ++n)
      ASSERT_EQ(*w.read(BlockId(ChainId(1), n), 1U << 20, 4), "thin");
    if (told != SIZE_MAX) continue;
    w.machine().disk.setOpenFilesMax(SIZE_MAX, SIZE_MAX);
    w.sim.pass(100'000);
    auto syncs = w.machine().disk.syncCount();
    for (uint64_t n = 1; n <= 320; n += 16)
      ASSERT_EQ(w.apply(BlockId(ChainId(1), n), 2, 0, "more"), Errno::OK);
    EXPECT_EQ(w.machine().disk.syncCount(), syncs) << "the shortage is over";
  }
}

}  // namespace
}  // namespace dfs::store_test
