// What a killed process, a power cut and a damaged file leave.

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
    } else if (!found.doubtful) {
      auto now = w.all(kBlock);
      EXPECT_TRUE(now == text || now == with) << now.size();
      EXPECT_EQ(found.at.version, now == text ? 2u : 3u);
    } else {
      EXPECT_EQ(found.request.client, 0u)
          << "a repeat of a write that did not happen would be answered";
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
  // Method: units of 'a' are synced; some are overwritten with 'b' and not synced; the power goes at a random moment. Each sector is
  // 'a' or 'b'; a unit that is a mixture makes the block doubtful; nothing is CORRUPT once it has been accepted, and what was not
  // touched is 'a'.
  int doubtful = 0, kept = 0, lost = 0;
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
    auto found = KJ_ASSERT_NONNULL(w.store->find(kBlock));
    if (found.doubtful) {
      ++doubtful;
      w.store->accept(kBlock);
      w.sim.pass(50);
      EXPECT_FALSE(KJ_ASSERT_NONNULL(w.store->find(kBlock)).doubtful);
    }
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
  // The rules were needed: all three happened.
  EXPECT_GT(doubtful, 0);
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
    size_t meant = text.size();  // what is cut off means nothing any more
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
        meant = kUnitBytes;
        if (random.below(2) == 0) {
          ASSERT_EQ(w.sync(), Errno::OK);
          text = later;
          meant = text.size();
          ASSERT_EQ(w.apply(kBlock, 5, kUnitBytes, std::string(10, 'e')), Errno::OK);
          later.replace(kUnitBytes, 10, 10, 'e');
        }
    }
    w.powerCut();
    w.open();
    bool doubtful = KJ_ASSERT_NONNULL(w.store->find(kBlock)).doubtful;
    auto now = w.all(kBlock);
    if (now == text && now != later) ++restored;
    if (!doubtful) {
      EXPECT_TRUE(now == text || now == later) << seed;
      continue;
    }
    w.store->accept(kBlock).wait(w.sim.scope);
    now = w.all(kBlock);
    ASSERT_EQ(now.size(), text.size()) << seed;
    for (size_t i = 0; i < now.size(); ++i) ASSERT_TRUE(now[i] == text[i] || now[i] == later[i] || i >= meant) << seed << " at " << i;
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
    w.store->accept(kBlock).wait(w.sim.scope);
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
    w.store->accept(kBlock).wait(w.sim.scope);
    EXPECT_EQ(w.all(kBlock), "text");
  }
}

TEST(StoreCrash, AnOverwriteAndItsSyncShareOneSyncOfTheDisk) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    World w(seed);
    std::string text(3 * kUnitBytes, 'a');
    ASSERT_EQ(w.apply(kBlock, 1, 0, text), Errno::OK);
    ASSERT_EQ(w.sync(), Errno::OK);
    w.syncFollows = true;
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
    w.syncFollows = seed % 2 == 0;
    auto torn = w.applyLater(kBlock, 5, kUnitBytes, "x");
    w.sim.time.timer.afterDelay(w.sim.random.below(6000) * kj::MICROSECONDS).wait(w.sim.scope);
    torn = nullptr;
    w.powerCut();
    w.open();
    w.store->accept(kBlock).wait(w.sim.scope);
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

TEST(StoreCrash, RandomWorkSurvivesKillsAndPowerCuts) {
  // Method: a model of what was applied and what of it was synced. After a kill everything applied is there. After a power cut every
  // block that was not touched since the sync is as it was; a touched one has only bytes that some write since then, or the sync,
  // has put there (or is doubtful until accepted).
  for (uint64_t seed = 1000; seed < 1100; ++seed) {
    World w(seed);
    bool small = seed % 2 == 0;  // then most syncs are of the log alone
    std::map<uint64_t, std::string> now, synced;
    std::map<uint64_t, std::set<std::string>> since;  // states of a block after the sync
    std::map<uint64_t, uint64_t> versions;
    auto& random = w.sim.random;
    for (int step = 0; step < 60; ++step) {
      uint64_t number = 1 + random.below(5);
      BlockId block(ChainId(1), number);
      w.syncFollows = (seed / 2 + step) % 3 != 0;
      switch (random.below(12)) {
        case 0:
          ASSERT_EQ(w.sync(), Errno::OK);
          synced = now;
          since.clear();
          break;
        case 1:
          ASSERT_EQ(w.store->erase(block).wait(w.sim.scope), Errno::OK);
          now.erase(number);
          since[number].insert("");
          break;
        case 2: {
          w.kill();
          w.open();
          for (auto& [n, text] : now)
            ASSERT_EQ(w.all(BlockId(ChainId(1), n)), text) << seed << " step " << step;
          break;
        }
        case 3: {
          w.powerCut();
          w.open();
          std::map<uint64_t, std::string> after;
          for (uint64_t n = 1; n <= 5; ++n) {
            BlockId b(ChainId(1), n);
            auto found = w.store->find(b);
            KJ_IF_MAYBE(f, found) {
              if (f->doubtful) {
                w.store->accept(b);
                w.sim.pass(50);
              }
              after[n] = w.all(b);
              ASSERT_EQ(after[n].find("error"), std::string::npos)
                  << seed << " block " << n << " " << after[n];
            }
            bool untouched = since.count(n) == 0;
            if (untouched) {
              ASSERT_EQ(after.count(n), synced.count(n))
                  << seed << " step " << step << " block " << n;
              if (after.count(n) != 0) {
                ASSERT_EQ(after[n], synced[n]) << seed << " block " << n;
              }
            }
            for (size_t i = 0; !untouched && i < after[n].size(); ++i) {
              bool known = after[n][i] == 0 || (synced.count(n) != 0 && i < synced[n].size() &&
                                                synced[n][i] == after[n][i]);
              for (auto& state : since[n])
                known = known || (i < state.size() && state[i] == after[n][i]);
              ASSERT_TRUE(known) << seed << " block " << n << " byte " << i;
            }
            if (after.count(n) != 0 && after[n].empty() && w.store->find(b) == nullptr)
              after.erase(n);
            KJ_IF_MAYBE(f, w.store->find(b)) {
              versions[n] = f->at.version;
            }
          }
          now.clear();
          for (auto& [n, text] : after) {
            if (w.store->find(BlockId(ChainId(1), n)) != nullptr) now[n] = text;
          }
          ASSERT_EQ(w.sync(), Errno::OK);
          synced = now;
          since.clear();
          break;
        }
        case 4: {
          // A whole block that arrives in pieces.
          std::string text(1 + random.below(200000), static_cast<char>('A' + step % 26));
          auto install =
              w.store->install(block, static_cast<uint32_t>(text.size())).wait(w.sim.scope);
          ASSERT_TRUE(install.ok());
          auto data = kj::StringPtr(text.c_str(), text.size()).asBytes();
          for (uint32_t at = 0; at < text.size(); at += 65536) {
            auto piece = data.slice(at, kj::min(at + 65536, text.size()));
            auto sums = unitSums(at, piece);
            ASSERT_EQ((*install)->write(at, piece, sums).wait(w.sim.scope), Errno::OK);
          }
          if (random.below(4) == 0) break;  // dropped: it never was
          auto version = ++versions[number];
          ASSERT_EQ((*install)
                        ->finish({1, version}, true, static_cast<uint32_t>(text.size()), {})
                        .wait(w.sim.scope),
                    Errno::OK);
          now[number] = text;
          since[number].insert(text);
          break;
        }
        case 5:
          w.sim.pass(random.below(40000));  // checkpoints come in between
          break;
        default: {
          uint32_t offset = static_cast<uint32_t>(
              random.below(3) == 0 ? random.below(100000) : random.below(20) * kUnitBytes);
          std::string text(1 + random.below(small ? 3000 : 30000), static_cast<char>('a' + step % 26));
          auto version = ++versions[number];
          ASSERT_EQ(w.apply(block, version, offset, text), Errno::OK);
          auto& model = now[number];
          if (model.size() < offset + text.size()) model.resize(offset + text.size(), 0);
          model.replace(offset, text.size(), text);
          since[number].insert(model);
          if (random.below(2) == 0) w.store->commit(block, {1, version});
          break;
        }
      }
    }
    for (auto& [n, text] : now) ASSERT_EQ(w.all(BlockId(ChainId(1), n)), text) << seed;
  }
}

TEST(StoreCrash, ABlockThatMovedUnsyncedIsWholeInOneOfItsPlaces) {
  int old = 0, moved = 0;
  for (uint64_t seed = 0; seed < 80; ++seed) {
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
    if (KJ_ASSERT_NONNULL(w.store->find(kBlock)).doubtful) w.store->accept(kBlock).wait(w.sim.scope);
    auto now = w.all(kBlock);
    auto later = std::string(2 * kUnitBytes, 'a') + std::string(5 * kUnitBytes, 'b');
    auto last = std::string(kUnitBytes, 'c') + later.substr(kUnitBytes);
    EXPECT_TRUE(now == text || now == later || (again && now == last)) << seed << " " << now.size();
    (now == text ? old : moved) += 1;
  }
  EXPECT_GT(old, 0);
  EXPECT_GT(moved, 0);
}

TEST(StoreCrash, AcceptingATornUnitMakesNoOtherBadOneGood) {
  // B4: what lies under no unsynced intent and does not match its sum is corrupt, and stays so.
  int tried = 0;
  for (uint64_t seed = 0; seed < 60; ++seed) {
    World w(seed);
    ASSERT_EQ(w.apply(kBlock, 1, 0, std::string(64 << 10, 'a')), Errno::OK);
    w.store->commit(kBlock, {1, 1});
    ASSERT_EQ(w.sync(), Errno::OK);
    ASSERT_TRUE(w.machine().disk.flipBit("/store/segments/64k-000000", 10 * kUnitBytes + 5, 3));
    {
      auto applied = w.applyLater(kBlock, 2, 0, std::string(kUnitBytes, 'b'));
      w.sim.time.timer.afterDelay(w.sim.random.below(6000) * kj::MICROSECONDS).wait(w.sim.scope);
    }
    w.powerCut();
    w.open();
    if (!KJ_ASSERT_NONNULL(w.store->find(kBlock)).doubtful) continue;
    if (w.read(kBlock, 10 * kUnitBytes, 100).ok()) continue;  // the power cut undid it
    w.store->accept(kBlock).wait(w.sim.scope);
    EXPECT_TRUE(w.read(kBlock, 0, 100).ok());
    EXPECT_EQ(w.read(kBlock, 10 * kUnitBytes, 100).err(), Errno::CORRUPT);
    ++tried;
  }
  EXPECT_GT(tried, 5);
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
    if (KJ_ASSERT_NONNULL(w.store->find(kBlock)).doubtful) continue;
    EXPECT_EQ(w.store->verify(kBlock).wait(w.sim.scope), Errno::OK) << seed;
  }
}

TEST(StoreCrash, DamageInTheSyncedLogIsRefusedWithASentence) {
  World w(6);
  for (uint64_t v = 1; v <= 5; ++v) {
    ASSERT_EQ(w.apply(kBlock, v, 0, "text"), Errno::OK);
    ASSERT_EQ(w.sync(), Errno::OK);
  }
  w.kill();
  std::string log;
  for (auto& name : w.machine().disk.files()) {
    if (name.find("/intents/") != std::string::npos) log = name;
  }
  ASSERT_TRUE(w.machine().disk.flipBit(log, 300, 2));
  auto failed = kj::runCatchingExceptions([&]() { w.open(); });
  auto reason = KJ_ASSERT_NONNULL(failed).getDescription();
  EXPECT_NE(std::string(reason.cStr()).find("intent log is damaged"), std::string::npos)
      << reason.cStr();
}

TEST(StoreCrash, AnIndexThatWasLostIsNotTakenForANewOne) {
  World w(14);
  ASSERT_EQ(w.apply(kBlock, 1, 0, "text"), Errno::OK);
  w.store->close().wait(w.sim.scope);
  w.kill();
  w.machine().disk.loseStores();
  auto failed = kj::runCatchingExceptions([&]() { w.open(); });
  auto reason = std::string(KJ_ASSERT_NONNULL(failed).getDescription().cStr());
  EXPECT_NE(reason.find("index"), std::string::npos) << reason;
}

}  // namespace
}  // namespace dfs
