// What a killed process, a power cut and a damaged file leave.

#include "storaged/tree/codec.h"
#include "tests/support/storaged/test_store.h"

namespace dfs {
namespace {

using namespace store_test;

TEST(StoreCrash, AKilledProcessLosesNothingAndKeepsItsSince) {
  for (uint64_t seed = 0; seed < 30; ++seed) {
    World w(seed);
    auto since = w.store->since();
    EXPECT_NE(since, 0u);
    std::string text(10000, 'a');
    ASSERT_EQ(w.apply(kBlock, 1, 0, text), Errno::OK);
    ASSERT_EQ(w.apply(kBlock, 2, 500, std::string(5000, 'b')), Errno::OK);
    w.store->commit(kBlock, {1, 2});
    text.replace(500, 5000, 5000, 'b');
    // One more is on its way.
    auto torn = w.applyLater(kBlock, 3, 3000, std::string(9000, 'c'));
    w.sim.time.timer.afterDelay(w.sim.random.below(200) * kj::MICROSECONDS).wait(w.sim.scope);
    bool done = torn.poll(w.sim.scope);
    torn = nullptr;
    w.kill();
    w.open();
    EXPECT_EQ(w.store->since(), since);
    auto found = KJ_ASSERT_NONNULL(w.store->find(kBlock));
    auto with = text;
    with.resize(12000, 0);
    with.replace(3000, 9000, 9000, 'c');
    if (done) {
      EXPECT_EQ(w.all(kBlock), with);
      EXPECT_EQ(found.at.version, 3u);
    } else {
      auto now = w.all(kBlock);
      EXPECT_TRUE(now == text || now == with) << now.size();
      EXPECT_EQ(found.at.version, now == text ? 2u : 3u);
    }
  }
}

TEST(StoreCrash, APowerCutMakesANewSinceAndKeepsWhatWasSynced) {
  World w(3);
  auto since = w.store->since();
  ASSERT_EQ(w.apply(kBlock, 1, 0, "synced"), Errno::OK);
  ASSERT_EQ(w.sync(), Errno::OK);
  EXPECT_FALSE(w.store->unsynced(kBlock));
  ASSERT_EQ(w.apply(BlockId(ChainId(5), 10), 1, 0, "not synced"), Errno::OK);
  EXPECT_TRUE(w.store->unsynced(BlockId(ChainId(5), 10)));
  w.powerCut();
  w.open();
  EXPECT_NE(w.store->since(), since);
  EXPECT_EQ(w.all(kBlock), "synced");
}

TEST(StoreCrash, SyncedBytesSurviveAPowerCutUnderLaterUnsyncedWrites) {
  // Method: units of 'a' are synced; some are overwritten with 'b' and not synced; the power goes at a random moment.
  int kept = 0, lost = 0;
  for (uint64_t seed = 0; seed < 120; ++seed) {
    World w(seed);
    ASSERT_EQ(w.apply(kBlock, 1, 0, std::string(64 << 10, 'a')), Errno::OK);
    w.store->commit(kBlock, {1, 1});
    ASSERT_EQ(w.sync(), Errno::OK);
    uint64_t version = 1;
    std::string touched(16, 0);
    int count = 1 + static_cast<int>(w.sim.random.below(4));
    for (int i = 0; i < count; ++i) {
      uint32_t unit = static_cast<uint32_t>(w.sim.random.below(15));
      bool part = w.sim.random.below(2) == 0;
      uint32_t offset = unit * kUnitBytes + (part ? 700 : 0);
      uint32_t bytes = part ? 2000 : kUnitBytes;
      auto applied = w.applyLater(kBlock, ++version, offset, std::string(bytes, 'b'));
      if (i + 1 < count) {
        ASSERT_EQ(applied.wait(w.sim.scope), Errno::OK);
      } else {
        w.sim.time.timer.afterDelay(w.sim.random.below(6000) * kj::MICROSECONDS).wait(w.sim.scope);
      }
      touched[unit] = 1;
    }
    w.powerCut();
    w.open();
    auto text = w.all(kBlock);
    ASSERT_EQ(text.size(), size_t(64 << 10)) << seed << " " << text.substr(0, 40);
    bool anyB = false;
    for (size_t i = 0; i < text.size(); ++i) {
      ASSERT_TRUE(text[i] == 'a' || (text[i] == 'b' && touched[i / kUnitBytes] == 1))
          << seed << " at " << i;
      anyB = anyB || text[i] == 'b';
    }
    (anyB ? kept : lost) += 1;
  }
  EXPECT_GT(kept, 0);
  EXPECT_GT(lost, 0);
}

TEST(StoreCrash, ALittleIsSyncedWithTheLogAloneAndOutlivesAPowerCut) {
  // Also where it was written over since, in whole or in part, or cut off: then it is what it was, or what it became.
  int restored = 0;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    World w(seed);
    auto& random = w.sim.random;
    ASSERT_EQ(w.apply(kBlock, 1, 0, std::string(2 * kUnitBytes, 'a')), Errno::OK);
    w.store->commit(kBlock, {1, 1});
    ASSERT_EQ(w.sync(), Errno::OK);
    auto text = std::string(kUnitBytes, 'a') + std::string(100, 'b') + std::string(kUnitBytes - 100, 'a') + std::string(700, 'c');
    ASSERT_EQ(w.apply(kBlock, 2, kUnitBytes, std::string(100, 'b')), Errno::OK);
    ASSERT_EQ(w.apply(kBlock, 3, 2 * kUnitBytes, std::string(700, 'c')), Errno::OK);
    w.store->commit(kBlock, {1, 3});
    w.sim.pass(1);
    auto syncs = w.machine().disk.syncCount();
    ASSERT_EQ(w.sync(), Errno::OK);
    ASSERT_EQ(w.machine().disk.syncCount() - syncs, 1u);
    auto later = text;
    switch (random.below(4)) {
      case 0: break;
      case 1: {
        auto applied = w.applyLater(kBlock, 4, kUnitBytes + 50, std::string(100, 'd'));
        w.sim.time.timer.afterDelay(random.below(6000) * kj::MICROSECONDS).wait(w.sim.scope);
        later.replace(kUnitBytes + 50, 100, 100, 'd');
        break;
      }
      case 2:
        ASSERT_EQ(w.apply(kBlock, 4, 2 * kUnitBytes, std::string(700, 'd')), Errno::OK);
        later.replace(2 * kUnitBytes, 700, 700, 'd');
        break;
      default:  // the second unit goes
        ASSERT_EQ(w.apply(kBlock, 4, 2 * kUnitBytes, std::string(700, 'd'), kUnitBytes), Errno::OK);
        later = std::string(kUnitBytes, 'a') + std::string(kUnitBytes, 0) + std::string(700, 'd');
        if (random.below(2) == 0) {
          ASSERT_EQ(w.sync(), Errno::OK);
          text = later;
          ASSERT_EQ(w.apply(kBlock, 5, kUnitBytes, std::string(10, 'e')), Errno::OK);
          later.replace(kUnitBytes, 10, 10, 'e');
        }
    }
    w.powerCut();
    w.open();
    auto now = w.all(kBlock);
    if (now == text && now != later) ++restored;
    EXPECT_TRUE(now == text || now == later) << seed;
  }
  EXPECT_GT(restored, 0);
}

TEST(StoreCrash, ASyncKeepsAWriteThatHasOvertakenAnother) {
  const BlockId other(ChainId(5), 10);
  for (uint64_t seed = 0; seed < 200; ++seed) {
    World w(seed);
    ASSERT_EQ(w.apply(kBlock, 1, 0, std::string(2 * kUnitBytes, 'a')), Errno::OK);
    ASSERT_EQ(w.apply(other, 1, 0, "old"), Errno::OK);
    ASSERT_EQ(w.sync(), Errno::OK);
    auto slow = w.applyLater(other, 2, 0, "new").eagerlyEvaluate(nullptr);
    ASSERT_EQ(w.apply(kBlock, 2, 2 * kUnitBytes, "synced"), Errno::OK);
    ASSERT_EQ(w.sync(), Errno::OK);
    ASSERT_EQ(slow.wait(w.sim.scope), Errno::OK);
    ASSERT_EQ(w.apply(kBlock, 3, 2 * kUnitBytes, "S"), Errno::OK);
    w.powerCut();
    w.open();
    ASSERT_EQ(w.all(kBlock).substr(2 * kUnitBytes + 1), "ynced") << seed;
  }
}

TEST(StoreCrash, SyncsGoOnWhenTheirCallersHaveGone) {
  for (int callers : {1, 2}) {
    World w(1);
    ASSERT_EQ(w.apply(kBlock, 1, 0, "text"), Errno::OK);
    for (int i = 0; i < callers; ++i) (void)w.store->sync();
    w.sim.pass(1000);
    w.powerCut();
    w.open();
    EXPECT_EQ(w.all(kBlock), "text");
  }
}

TEST(StoreCrash, AnOverwriteAndItsSyncShareOneSyncOfTheDisk) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    World w(seed);
    std::string text(3 * kUnitBytes, 'a');
    ASSERT_EQ(w.apply(kBlock, 1, 0, text), Errno::OK);
    ASSERT_EQ(w.sync(), Errno::OK);
    for (uint64_t version = 2; version < 5; ++version) {
      auto at = static_cast<uint32_t>(w.sim.random.below(2 * kUnitBytes));
      std::string part(1 + w.sim.random.below(kUnitBytes), static_cast<char>('a' + version));
      auto syncs = w.machine().disk.syncCount();
      ASSERT_EQ(w.apply(kBlock, version, at, part), Errno::OK);
      ASSERT_EQ(w.sync(), Errno::OK);
      ASSERT_EQ(w.machine().disk.syncCount() - syncs, 1U);
      w.store->commit(kBlock, {1, version});
      text.replace(at, part.size(), part);
    }
    auto torn = w.applyLater(kBlock, 5, kUnitBytes, "x");
    w.sim.time.timer.afterDelay(w.sim.random.below(6000) * kj::MICROSECONDS).wait(w.sim.scope);
    torn = nullptr;
    w.powerCut();
    w.open();
    auto now = w.all(kBlock);
    if (now.size() > kUnitBytes && now[kUnitBytes] == 'x') text[kUnitBytes] = 'x';
    ASSERT_EQ(now, text) << seed;
  }
}

TEST(StoreCrash, WhatTheLogAloneHasIsThereOnADiskThatWasPutBack) {
  // The machine remembers that all was written; its disk does not.
  World w(8);
  ASSERT_EQ(w.apply(kBlock, 1, 0, std::string(2 * kUnitBytes, 'a')), Errno::OK);
  ASSERT_EQ(w.sync(), Errno::OK);
  ASSERT_EQ(w.apply(kBlock, 2, 2 * kUnitBytes, "synced"), Errno::OK);
  ASSERT_EQ(w.sync(), Errno::OK);
  auto image = w.machine().disk.copy();
  w.kill();
  w.machine().disk.putBack(image);
  w.open();
  EXPECT_EQ(w.all(kBlock), std::string(2 * kUnitBytes, 'a') + "synced");
}

TEST(StoreCrash, ABlockThatMovedUnsyncedIsWholeInOneOfItsPlaces) {
  int old = 0, moved = 0;
  for (uint64_t seed = 0; seed < 80 || (moved == 0 && seed < 800); ++seed) {
    World w(seed);
    std::string text(3 * kUnitBytes, 'a');
    ASSERT_EQ(w.apply(kBlock, 1, 0, text), Errno::OK);
    w.store->commit(kBlock, {1, 1});
    ASSERT_EQ(w.sync(), Errno::OK);
    ASSERT_EQ(w.apply(kBlock, 2, 2 * kUnitBytes, std::string(5 * kUnitBytes, 'b')), Errno::OK);
    bool again = w.sim.random.below(2) == 0;
    if (again) {
      ASSERT_EQ(w.apply(kBlock, 3, 0, std::string(kUnitBytes, 'c')), Errno::OK);
    }
    w.sim.pass(w.sim.random.below(20));
    w.powerCut();
    w.open();
    auto now = w.all(kBlock);
    auto later = std::string(2 * kUnitBytes, 'a') + std::string(5 * kUnitBytes, 'b');
    auto last = std::string(kUnitBytes, 'c') + later.substr(kUnitBytes);
    EXPECT_TRUE(now == text || now == later || (again && now == last)) << seed << " " << now.size();
    (now == text ? old : moved) += 1;
  }
  EXPECT_GT(old, 0);
  EXPECT_GT(moved, 0);
}

TEST(StoreCrash, UnitsThatWereClearedAndWrittenAnewAreSoundAfterAPowerCut) {
  // B2: the synced index still names the old bytes while new ones lie there.
  for (uint64_t seed = 0; seed < 60; ++seed) {
    World w(seed);
    ASSERT_EQ(w.apply(kBlock, 1, 0, std::string(11 * kUnitBytes, 'a')), Errno::OK);
    w.store->commit(kBlock, {1, 1});
    ASSERT_EQ(w.sync(), Errno::OK);
    w.sim.pass(40000);  // a checkpoint
    auto cut = 9 * kUnitBytes;
    ASSERT_EQ(w.apply(kBlock, 2, 12 * kUnitBytes, std::string(kUnitBytes, 'b'), cut), Errno::OK);
    ASSERT_EQ(w.apply(kBlock, 3, cut, std::string(kUnitBytes, 'c')), Errno::OK);
    w.powerCut();
    w.open();
    EXPECT_EQ(w.store->verify(kBlock).wait(w.sim.scope), Errno::OK) << seed;
  }
}

TEST(StoreCrash, B12DamageInTheSyncedLogIsKnownAsLostUpdatesAtEveryStart) {
  // The last record has no later one that knew of its sync: only the machine's memory does.
  for (bool reboots : {true, false}) {
    World w(6);
    for (uint64_t v = 1; v <= 5; ++v) {
      ASSERT_EQ(w.apply(kBlock, v, 0, "text"), Errno::OK);
      ASSERT_EQ(w.sync(), Errno::OK);
    }
    reboots ? w.powerCut() : w.kill();
    std::string log;
    for (auto& name : w.machine().disk.files()) {
      if (name.find("/intents/") != std::string::npos) log = name;
    }
    auto text = block::stringOf(w.machine().disk.contents(log));
    ASSERT_TRUE(w.machine().disk.flipBit(log, reboots ? 300 : text.rfind("text"), 2));
    for (int starts = 0; starts < 2; ++starts) {
      w.open();
      EXPECT_TRUE(w.store->condition().hasLostUpdates);
      w.kill();
    }
  }
}

TEST(StoreCrash, ABadSectorAtTheEndOfTheLogIsWrittenAnew) {
  World w(7);
  std::string text;
  for (uint64_t v = 1; v <= 40; ++v) {
    auto files = w.machine().disk.files();
    auto log = *std::find_if(files.rbegin(), files.rend(),
                             [](auto& name) { return name.starts_with("/store/intents/"); });
    auto sectors = w.machine().disk.writtenSectors(log);
    if (v % 3 == 0) w.machine().disk.damage(log, sectors.back(), SimDisk::Damage::UNREADABLE);
    ASSERT_EQ(w.apply(kBlock, v, 0, text = std::string(v * 50, 'a')), Errno::OK);
    ASSERT_EQ(w.sync(), Errno::OK);
  }
  w.powerCut();
  w.open();
  EXPECT_EQ(w.all(kBlock), text);
}

TEST(StoreCrash, Y12AFailedWriteBackThatNobodyHasHeardOfChangesTheSince) {
  for (const char* directory : {"/segments/", "/intents/"}) {
    World w(1);
    auto since = w.store->since();
    ASSERT_EQ(w.apply(kBlock, 1, 0, "synced"), Errno::OK);
    ASSERT_EQ(w.sync(), Errno::OK);
    for (uint64_t v = 2; v < 30; ++v)
      ASSERT_EQ(w.apply(kBlock, v, v * 32 * kUnitBytes, std::string(100'000, 'x')), Errno::OK);
    w.machine().disk.failWriteBack(directory);
    w.kill();
    w.open();
    EXPECT_NE(w.store->since(), since) << directory;
    w.machine().disk.evictCleanPages();
    EXPECT_EQ(w.all(kBlock).substr(0, 6), "synced");
  }
}

TEST(StoreCrash, AnIndexThatWasLostIsNotTakenForANewOne) {
  for (auto format : {Format::LMDB, Format::TREE}) {
    World w(14, 512 << 20, format);
    ASSERT_EQ(w.apply(kBlock, 1, 0, "text"), Errno::OK);
    w.store->close().wait(w.sim.scope);
    w.kill();
    auto& disk = w.machine().disk;
    disk.loseStores();
    for (const auto& path : disk.files()) {
      if (path.starts_with("/store/index/")) disk.damage(path, 0, SimDisk::Damage::DELETED);
    }
    auto failed = kj::runCatchingExceptions([&]() { w.open(StoreUse::SERVICE); });
    auto reason = std::string(KJ_ASSERT_NONNULL(failed).getDescription().cStr());
    EXPECT_NE(reason.find("index"), std::string::npos) << reason;
  }
}

}  // namespace
}  // namespace dfs
