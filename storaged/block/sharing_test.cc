// Shared, preallocated and overwritten units: what they cost in space and syncs.

#include "tests/support/storaged/index_audit.h"
#include "tests/support/storaged/test_store.h"

namespace dfs::store_test {
namespace {

struct Image : World {
  // A block of 256 units, and copies of it.
  explicit Image(uint64_t capacity = 512 << 20, Format format = Format::TREE)
      : World(1, capacity, format) {
    EXPECT_EQ(apply(id(1), 1, 0, texts[1] = std::string(1 << 20, 'a')), Errno::OK);
    EXPECT_EQ(sync(), Errno::OK);
  }
  static BlockId id(uint64_t n) { return {ChainId(1), n}; }
  void copy(uint64_t from, uint64_t to, uint32_t unit) {
    BlockWrite write{id(to), {1, 1}, unit * kUnitBytes + 7};
    write.base = id(from);
    ASSERT_EQ(applyLater(write, "new").wait(sim.scope), Errno::OK);
    (texts[to] = texts[from]).replace(write.offset, 3, "new");
  }
  void erase(uint64_t n) {
    ASSERT_EQ(store->erase(id(n)).wait(sim.scope), Errno::OK);
    texts.erase(n);
  }
  void install(uint64_t n, const std::string& text, std::vector<SharedUnits> offers = {}) {
    auto incoming = kj::mv(*store->install(id(n), text.size()).wait(sim.scope));
    incoming->share(kj::mv(offers)).wait(sim.scope);
    auto data = block::bytesOf(texts[n] = text);
    ASSERT_EQ(incoming->write(0, data, unitSums(0, data)).wait(sim.scope), Errno::OK);
    ASSERT_EQ(incoming->finish({1, 1}, true, text.size(), {}).wait(sim.scope), Errno::OK);
  }
  uint64_t settledUnits() {
    sim.pass(40'000);
    for (auto& [n, text] : texts) EXPECT_TRUE(all(id(n)) == text) << n;
    EXPECT_EQ(auditIndex(*store), "");
    return unitsOnDisk();
  }

  std::map<uint64_t, std::string> texts;
};

TEST(SharedUnits, CopiesCostWhatTheyChangeAndGiveItBack) {
  Image w;
  for (uint32_t n = 2; n <= 41; ++n) w.copy(n - 1, n, n);
  EXPECT_EQ(w.settledUnits(), 256U + 40);
  for (uint32_t n = 1; n <= 40; ++n) w.erase(n);
  EXPECT_EQ(w.settledUnits(), 256U);
  w.erase(41);
  EXPECT_EQ(w.settledUnits(), 0U);
}

TEST(SharedUnits, B13AScrubRewritesABlockThatItsCopiesHaveLeftScattered) {
  Image w;
  auto slotsOf = [&](uint64_t n) {
    auto record = kj::downcast<block::DiskBlockStore>(*w.store).index().find(Image::id(n));
    return KJ_ASSERT_NONNULL(record).layout.slots.size();
  };
  for (uint32_t n = 2; n <= 5; ++n) {
    w.copy(n - 1, n, n);
    w.store->commit(Image::id(n), {1, 1});
  }
  w.scrub();
  EXPECT_EQ(w.settledUnits(), 256U + 4) << "what is shared stays so";
  for (uint32_t n = 1; n <= 4; ++n) w.erase(n);
  ASSERT_GT(slotsOf(5), 1U);
  auto digest = w.store->digest(Image::id(5));
  w.scrub();
  EXPECT_EQ(slotsOf(5), 1U);
  EXPECT_EQ(w.store->digest(Image::id(5)), digest);
  EXPECT_EQ(w.settledUnits(), 256U);
  EXPECT_TRUE(w.store->uncertain().empty());
}

TEST(SharedUnits, InstallsInOrderOfIdsKeepAllSharing) {
  Image w;
  for (auto [from, to] : {std::pair{1, 9}, {9, 3}, {9, 7}, {1, 5}, {3, 8}, {5, 2}, {7, 4}})
    w.copy(from, to, to);
  w.erase(1);
  w.erase(9);
  auto units = w.settledUnits();
  auto texts = w.texts;
  std::map<uint64_t, std::vector<SharedUnits>> offers;
  for (auto& [n, text] : texts) offers[n] = w.sim.wait(w.store->sharing(Image::id(n)));
  for (auto& [n, text] : texts) w.erase(n);
  for (auto& [n, text] : texts) w.install(n, text, offers[n]);
  EXPECT_EQ(w.settledUnits(), units);
}

TEST(SharedUnits, ARescueReadsACopyWhoseBaseHasADamagedIndexEntry) {
  Image w(512 << 20, Format::LMDB);
  w.copy(1, 2, 3);
  w.store->close().wait(w.sim.scope);
  w.store = nullptr;
  {
    auto index = w.process->env.disk.openKv("index").wait(w.sim.scope);
    index->put(block::kRecordTable, block::bytesOf(block::recordKey(Image::id(1))),
               block::bytesOf("damaged"));
    ASSERT_EQ(index->commit().wait(w.sim.scope), Errno::OK);
  }
  w.open(StoreUse::RESCUE);
  w.sim.pass(10'000);
  EXPECT_TRUE(w.all(Image::id(2)) == w.texts[2]);
  EXPECT_EQ(w.store->condition().format, kIntentLogFormat) << "a rescue converts nothing";
}

TEST(SharedUnits, RepairedBlocksShareTheNewCopyOfABadUnit) {
  Image w;
  w.copy(1, 2, 0);
  ASSERT_TRUE(w.machine().disk.flipBit("/store/segments/000000", 5 * kUnitBytes, 1));
  EXPECT_EQ(w.store->verify(Image::id(2)).wait(w.sim.scope), Errno::CORRUPT);
  EXPECT_EQ(w.store->verify(Image::id(2), unitRange(5, 6)).wait(w.sim.scope), Errno::OK);
  w.install(2, w.texts[2], w.sim.wait(w.store->sharing(Image::id(2))));
  w.install(1, w.texts[1]);
  EXPECT_EQ(w.settledUnits(), 257U);
}

TEST(SharedUnits, APartialCopyHasNothingOfTheRest) {
  Image w;
  BlockWrite write{Image::id(2), {1, 1}};
  write.base = Image::id(1);
  write.clearFrom = 5000;
  ASSERT_EQ(w.applyLater(write, "a").wait(w.sim.scope), Errno::OK);
  ASSERT_EQ(w.apply(Image::id(2), 2, 20'000, "z"), Errno::OK);
  EXPECT_EQ(w.all(Image::id(2)), std::string(5000, 'a') + std::string(15'000, 0) + "z");
}

TEST(Overwrites, CostNoSyncOfTheirOwn) {
  Image w;
  auto syncs = w.machine().disk.syncCount();
  for (uint32_t i = 0; i < 100; ++i)
    ASSERT_EQ(w.apply(Image::id(1), 2 + i, i * 10'000, std::string(10'000, 'b')), Errno::OK);
  EXPECT_EQ(w.machine().disk.syncCount(), syncs);
  ASSERT_EQ(w.sync(), Errno::OK);
  EXPECT_EQ(w.machine().disk.syncCount(), syncs + 1);
}

TEST(Overwrites, LargeOnesAreWrittenOnceAndTheOldSpaceReturns) {
  Image w;
  ASSERT_EQ(w.apply(Image::id(1), 2, 0, w.texts[1] = std::string(1 << 20, 'b')), Errno::OK);
  EXPECT_EQ(w.unitsOnDisk(), 512U);
  w.sim.pass(3000);
  EXPECT_EQ(w.unitsOnDisk(), 256U);
  EXPECT_EQ(w.settledUnits(), 256U);
}

TEST(Overwrites, OfPreallocatedUnitsGoOnWithoutAFreeByte) {
  Image w(64 << 20);
  BlockWrite write{Image::id(1), {1, 2}};
  write.allocate = {0, kBlockBytes};
  ASSERT_EQ(w.applyLater(write, "").wait(w.sim.scope), Errno::OK);
  w.texts[1].resize(kBlockBytes);
  w.kill();
  w.open();
  EXPECT_EQ(w.settledUnits(), kUnitsPerBlock);
  auto& disk = w.machine().disk;
  auto full = disk.usedBytes();
  disk.setCapacity(full);
  for (uint32_t i = 0; i < 12; ++i) {
    std::string text(1 << 20, static_cast<char>('b' + i));
    ASSERT_EQ(w.apply(Image::id(1), 3 + i, i * 270'001, text), Errno::OK);
    w.texts[1].replace(i * 270'001, text.size(), text);
  }
  EXPECT_EQ(w.settledUnits(), kUnitsPerBlock);
  EXPECT_EQ(disk.usedBytes(), full) << "the ballast was not needed";
}

TEST(SumSlots, R5OverwritesAndStartsGoOnWithoutRoomForChecksums) {
  World w(1);
  std::string text(kWriteBytesMax, 'a');
  ASSERT_EQ(w.apply(kBlock, 1, 0, text), Errno::OK);
  w.sim.pass(31'000);
  // Another program takes whatever space is freed.
  auto& disk = w.machine().disk;
  auto keepFull = [&]() { disk.setCapacity(disk.usedBytes()); };
  keepFull();
  disk.onStep(keepFull);
  auto ballast = w.sim.wait(w.process->env.disk.open("ballast", OpenMode::MUST_EXIST));
  ASSERT_EQ(w.sim.wait((*ballast)->truncate(0)), Errno::OK);
  *ballast = nullptr;
  for (uint64_t version = 2; version < 5; ++version) {
    text.replace(0, kUnitBytes, kUnitBytes, static_cast<char>('a' + version));
    ASSERT_EQ(w.apply(kBlock, version, 0, text.substr(0, kUnitBytes)), Errno::OK);
    ASSERT_EQ(w.sync(), Errno::OK);
    w.sim.pass(31'000);
    EXPECT_TRUE(w.all(kBlock) == text);
  }
  w.powerCut();
  w.open();
  EXPECT_TRUE(w.all(kBlock) == text);
  disk.onStep(nullptr);
}

TEST(Segments, B15APowerCutIsNoDamage) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    World w(seed);
    for (uint64_t n = 1; n <= 4; ++n) {  // each in a new file
      BlockId block(kBlock.chain(), n);
      ASSERT_EQ(w.apply(block, 1, 0, std::string(size_t{1000} << 2 * n, 'a')), Errno::OK);
      if (w.sim.random.chance(70)) ASSERT_EQ(w.sync(), Errno::OK);
      w.powerCut();
      w.open();
      w.sim.pass(100);
      EXPECT_EQ(w.store->condition().damagedSegments, 0U) << seed << " " << n;
    }
  }
}

TEST(Segments, ClosedFilesAreOpenedAgain) {
  World w(1);
  {
    block::Segments segments(w.process->env, 2);
    for (uint64_t i = 0; i < 24; ++i) {
      ASSERT_EQ(segments.write(i % 6 * 16, i / 6, block::bytesOf("x")).wait(w.sim.scope),
                Errno::OK);
      if (i % 4 == 3) ASSERT_EQ(segments.sync().wait(w.sim.scope), Errno::OK);
    }
  }
  w.powerCut();
  EXPECT_EQ(block::stringOf(w.machine().disk.contents("/store/segments/000003").slice(0, 4)),
            "xxxx");
}

}  // namespace
}  // namespace dfs::store_test
