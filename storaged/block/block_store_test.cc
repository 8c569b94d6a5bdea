// The contract in block_store.h, while nothing crashes.

#include "common/base/aligned_bytes.h"
#include "common/base/buffer_pool.h"
#include "tests/support/storaged/test_store.h"

#include <cstring>

namespace dfs {
namespace {

using namespace store_test;

class BlockStoreFormats : public testing::TestWithParam<Format> {};
INSTANTIATE_TEST_SUITE_P(Both, BlockStoreFormats, testing::Values(Format::LMDB, Format::TREE));

TEST(BlockStore, ReadsBackWhatWasWrittenAtEveryAlignment) {
  World w(1);
  std::string model;
  uint64_t version = 0;
  auto put = [&](uint32_t offset, const std::string& text) {
    ASSERT_EQ(w.apply(kBlock, ++version, offset, text), Errno::OK);
    if (model.size() < offset + text.size()) model.resize(offset + text.size(), 0);
    model.replace(offset, text.size(), text);
    ASSERT_EQ(w.all(kBlock), model);
  };
  put(0, "start");
  put(4090, std::string(20, 'b'));
  put(100000, std::string(70000, 'c'));
  put(4095, std::string(4098, 'd'));
  put(kBlockBytes - 3, "end");
  put(1, std::string(300000, 'e'));
  auto part = w.read(kBlock, 4000, 200);
  EXPECT_EQ(*part, model.substr(4000, 200));
  EXPECT_EQ(w.read(kBlock, 0, 0)->size(), 0u);
  EXPECT_EQ(w.read(BlockId(ChainId(5), 10), 0, 10).err(), Errno::NO_BLOCK);
  EXPECT_EQ(w.store->verify(kBlock).wait(w.sim.scope), Errno::OK);
  EXPECT_EQ(w.store->blockCount(), 1u);
}

TEST(BlockStore, HolesAndTailsShowNothingOfAPooledBuffersEarlierUser) {
  World w(1);
  kj::TimerImpl timer(kj::origin<kj::TimePoint>());
  BufferPool pool(timer);
  std::string model(kReadBytesMax - 100, 0);
  uint64_t version = 0;
  for (uint32_t offset : {5'000U, 600'001U, kReadBytesMax - 104}) {
    ASSERT_EQ(w.apply(kBlock, ++version, offset, "mine"), Errno::OK);
    model.replace(offset, 4, "mine");
  }
  for (uint32_t offset : {0, 1, 300'000}) {
    memset(alignedBytes(BufferPool::kSlotBytes).begin(), 'x', BufferPool::kSlotBytes);
    EXPECT_TRUE(*w.read(kBlock, offset, kReadBytesMax) == model.substr(offset)) << offset;
  }
}

TEST(BlockStore, BytesPastClearFromMeanNothing) {
  World w(2);
  ASSERT_EQ(w.apply(kBlock, 1, 0, std::string(50000, 'x')), Errno::OK);
  // Cut to 10000 in the row alone, then written at 30000: what lies between are zeros, and so is what lay behind.
  ASSERT_EQ(w.apply(kBlock, 2, 30000, "new", 10000), Errno::OK);
  auto text = w.all(kBlock);
  ASSERT_EQ(text.size(), 30003u);
  EXPECT_EQ(text, std::string(10000, 'x') + std::string(20000, 0) + "new");
  // In the same unit.
  ASSERT_EQ(w.apply(kBlock, 3, 30010, "z", 30001), Errno::OK);
  EXPECT_EQ(w.all(kBlock).substr(30000), std::string("n") + std::string(9, 0) + "z");
}

TEST(BlockStore, TellsWhichUnitsHoldMoreThanZeros) {
  World w(9);
  BlockId b(ChainId(1), 1);
  EXPECT_EQ(w.store->filled(b).err(), Errno::NO_BLOCK);
  EXPECT_EQ(w.apply(b, 1, 2 * kUnitBytes + 5, "x"), Errno::OK);
  EXPECT_EQ(w.apply(b, 2, 9 * kUnitBytes, std::string(3 * kUnitBytes, '\0')), Errno::OK);
  EXPECT_EQ(w.apply(b, 3, 11 * kUnitBytes, "y"), Errno::OK);
  EXPECT_EQ(w.apply(b, 4, kBlockBytes - 1, "z"), Errno::OK);
  auto bits = w.store->filled(b);
  ASSERT_TRUE(bits.ok());
  std::vector<uint32_t> units;
  for (uint32_t i = 0; i < kUnitsPerBlock; ++i) {
    if ((*bits)[i / 8] >> i % 8 & 1) units.push_back(i);
  }
  EXPECT_EQ(units, (std::vector<uint32_t>{2, 11, kUnitsPerBlock - 1}));
}

TEST(BlockStore, FlippedBitsAreCorruptAndNeverServed) {
  World w(5);
  ASSERT_EQ(w.apply(kBlock, 1, 0, std::string(20000, 'x')), Errno::OK);
  ASSERT_EQ(w.sync(), Errno::OK);
  ASSERT_TRUE(w.machine().disk.flipBit("/store/segments/64k-000000", 9000, 3));
  EXPECT_EQ(w.read(kBlock, 0, 4096)->size(), 4096u);
  EXPECT_EQ(w.read(kBlock, 8192, 100).err(), Errno::CORRUPT);
  EXPECT_EQ(w.store->verify(kBlock).wait(w.sim.scope), Errno::CORRUPT);
  EXPECT_EQ(w.apply(kBlock, 2, 8200, "part"), Errno::CORRUPT)
      << "a write must not seal bad bytes with a new sum";
  EXPECT_EQ(w.apply(kBlock, 2, 8192, std::string(4096, 'y')), Errno::OK);
  EXPECT_EQ(w.store->verify(kBlock).wait(w.sim.scope), Errno::OK);
}

TEST(BlockStore, AFullDiskRefusesWritesServesReadsAndComesBackAfterErase) {
  World w(7, 200 << 20);
  std::string mib(1 << 20, 'm');
  uint64_t n = 0;
  Errno err = Errno::OK;
  while (err == Errno::OK) {
    ++n;
    err = w.apply(BlockId(ChainId(1), n), 1, 0, mib);
  }
  EXPECT_EQ(err, Errno::NO_SPACE);
  EXPECT_GT(n, 100u);
  EXPECT_EQ(w.all(BlockId(ChainId(1), 1)), mib);
  EXPECT_EQ(w.apply(BlockId(ChainId(1), 1), 2, 0, std::string(4096, 'o')), Errno::OK)
      << "overwriting needs no room";
  EXPECT_EQ(w.sync(), Errno::OK);
  for (uint64_t i = 2; i < 40; ++i)
    ASSERT_EQ(w.store->erase(BlockId(ChainId(1), i)).wait(w.sim.scope), Errno::OK);
  w.sim.pass(5000);
  EXPECT_EQ(w.apply(BlockId(ChainId(1), n), 1, 0, mib), Errno::OK);
  w.kill();
  w.open();
  EXPECT_EQ(w.all(BlockId(ChainId(1), n)), mib);
}

TEST_P(BlockStoreFormats, WhereOthersHaveTakenTheLastByteErasingGivesSpaceBack) {
  World w(11, 400 << 20, GetParam());
  auto& disk = w.machine().disk;
  std::string mib(1 << 20, 'm');
  for (uint64_t n = 1; n <= 100; ++n)
    ASSERT_EQ(w.apply(BlockId(ChainId(1), n), 1, 0, mib), Errno::OK);
  for (uint64_t round = 0; round < 5; ++round) {
    auto full = disk.usedBytes();
    disk.setCapacity(full);
    // The checksums of the last blocks are only in the log yet, and take their slots at the next checkpoint.
    if (round == 0 && w.store->condition().format == kStoreFormat)
      full += 50 * sizeof(uint64_t) * kUnitsPerBlock;
    EXPECT_EQ(w.apply(BlockId(ChainId(1), 101), 1, 0, mib), Errno::NO_SPACE);
    for (uint64_t n = 1; n <= 10; ++n) {
      ASSERT_EQ(w.store->erase(BlockId(ChainId(1), round * 10 + n)).wait(w.sim.scope), Errno::OK);
    }
    w.sim.pass(3000);
    EXPECT_LE(disk.usedBytes(), full - 10 * mib.size()) << round;
    w.kill();
    disk.setCapacity(disk.usedBytes());  // taken by others at once
    w.open();
  }
  EXPECT_EQ(w.all(BlockId(ChainId(1), 60)), mib);
}

TEST_P(BlockStoreFormats, SlotsAreUsedAgainWhereAFileCannotBePunched) {
  World w(12, 300 << 20, GetParam());
  w.machine().disk.setPunches(false);
  std::string mib(1 << 20, 'm');
  uint64_t next = 1, most = 0;
  auto fill = [&]() {
    uint64_t count = 0;
    while (w.apply(BlockId(ChainId(1), next), 1, 0, mib) == Errno::OK) ++next, ++count;
    return count;
  };
  most = fill();
  ASSERT_GT(most, 100u);
  for (uint64_t round = 0; round < 5; ++round) {
    // Every other one, so that no segment gets empty; then all.
    auto step = round == 4 ? 1 : 2;
    uint64_t erased = 0;
    for (auto block : w.store->list(BlockId(), 1000)) {
      if (block.sequence() % step != 0) continue;
      ASSERT_EQ(w.store->erase(block).wait(w.sim.scope), Errno::OK);
      ++erased;
    }
    w.sim.pass(5000);
    EXPECT_GE(fill() + 2, erased) << round;
  }
  EXPECT_EQ(w.all(BlockId(ChainId(1), next - 1)), mib);
  EXPECT_EQ(w.sync(), Errno::OK);
}

TEST(BlockStore, WhatIsWrittenInPlaceWaitsForRoomWhereThatNeedsSome) {
  // As on a file system that copies on write, or under a quota.
  World w(13, 400 << 20);
  auto& disk = w.machine().disk;
  ASSERT_EQ(w.apply(kBlock, 1, 0, std::string(1 << 20, 'a')), Errno::OK);
  ASSERT_EQ(w.sync(), Errno::OK);
  disk.setCopiesOnWrite(true);
  disk.setCapacity(disk.usedBytes());
  EXPECT_EQ(w.apply(kBlock, 2, 0, std::string(1 << 20, 'b')), Errno::OK) << "the ballast";
  disk.setCapacity(disk.usedBytes());
  auto waits = w.applyLater(kBlock, 3, 0, std::string(1 << 20, 'c'));
  w.sim.pass(5000);
  EXPECT_FALSE(waits.poll(w.sim.scope));
  EXPECT_EQ(w.store->broken().poll(w.sim.scope), false);
  disk.setCapacity(400 << 20);
  EXPECT_EQ(waits.wait(w.sim.scope), Errno::OK);
  EXPECT_EQ(w.all(kBlock), std::string(1 << 20, 'c'));
  EXPECT_EQ(w.sync(), Errno::OK);
}

TEST(BlockStore, SmallBlocksLieTogetherAndMoveWhenTheyGrow) {
  World w(15);
  auto segments = [&]() {
    std::set<std::string> names;
    for (auto& name : w.machine().disk.files()) {
      if (name.find("/segments/") != std::string::npos) names.insert(name.substr(name.rfind('/') + 1));
    }
    return names;
  };
  for (uint64_t n = 1; n <= 100; ++n) ASSERT_EQ(w.apply(BlockId(ChainId(1), n), 1, 0, "small"), Errno::OK);
  EXPECT_EQ(segments(), std::set<std::string>{"4k-000000"});
  std::string text = "small";
  uint64_t version = 1;
  BlockId block(ChainId(1), 7);
  for (uint32_t bytes : {3000, 9000, 40000, 150000, 700000}) {
    std::string more(bytes, static_cast<char>('a' + version));
    ASSERT_EQ(w.apply(block, ++version, static_cast<uint32_t>(text.size()), more), Errno::OK);
    text += more;
    ASSERT_EQ(w.all(block), text);
    if (bytes == 9000) {
      w.sim.pass(40000);  // a checkpoint
    }
    w.kill();
    w.open();
    ASSERT_EQ(w.all(block), text) << bytes;
  }
  EXPECT_EQ(segments(), (std::set<std::string>{"000000", "4k-000000", "16k-000000", "64k-000000", "256k-000000"}));
  // Its old places are used again.
  w.sim.pass(40000);
  for (uint64_t n = 101; n <= 110; ++n) ASSERT_EQ(w.apply(BlockId(ChainId(1), n), 1, 0, std::string(9000, 'n')), Errno::OK);
  w.kill();
  w.open();
  EXPECT_EQ(w.all(block), text);
  EXPECT_EQ(w.all(BlockId(ChainId(1), 110)), std::string(9000, 'n'));
  EXPECT_EQ(w.all(BlockId(ChainId(1), 8)), "small");
}

TEST(BlockStore, AStoreOfFormat4WorksBeforeItKnowsWhichSlotsAreFree) {
  World w(16, 512 << 20, Format::LMDB);
  std::map<uint64_t, std::string> model;
  auto put = [&](uint64_t n, std::string text) {
    ASSERT_EQ(w.apply(BlockId(ChainId(1), n), 1 + n % 7 + model.count(n), 0, text), Errno::OK);
    if (model[n].size() < text.size()) model[n].resize(text.size());
    model[n].replace(0, text.size(), text);
  };
  auto check = [&]() {
    EXPECT_EQ(w.store->blockCount(), model.size());
    for (auto& [n, text] : model) ASSERT_EQ(w.all(BlockId(ChainId(1), n)), text) << n;
  };
  for (uint64_t n = 1; n <= 9000; ++n) put(n, "block " + std::to_string(n));
  for (uint64_t round = 0; round < 3; ++round) {
    if (round == 1) w.store->close().wait(w.sim.scope);
    w.kill();
    w.open();
    // The index takes some milliseconds to read.
    for (uint64_t i = 0; i < 300; ++i) {
      auto n = 1 + (i * 31 + round * 977) % 9000;
      switch (i % 3) {
        case 0:
          ASSERT_EQ(w.store->erase(BlockId(ChainId(1), n)).wait(w.sim.scope), Errno::OK);
          model.erase(n);
          break;
        case 1: put(n, std::string(6000, static_cast<char>('a' + i % 26))); break;  // moves
        default: put(10'000 * (round + 1) + i, "new"); break;
      }
    }
    w.sim.pass(5000);  // slots are given back
    for (uint64_t i = 0; i < 300; ++i) put(20'000 * (round + 1) + i, "later " + std::to_string(i));
    check();
  }
  w.kill();
  w.open();
  check();
}

TEST(BlockStore, AFailedSyncTakesTheStoreOutOfServiceAndForgetsItsSince) {
  World w(8);
  ASSERT_EQ(w.apply(kBlock, 1, 0, "text"), Errno::OK);
  auto since = w.store->since();
  w.machine().disk.failSyncs(true);
  EXPECT_EQ(w.sync(), Errno::IO);
  w.machine().disk.failSyncs(false);
  EXPECT_EQ(w.sync(), Errno::IO) << "the second fsync would lie";
  EXPECT_EQ(w.read(kBlock, 0, 4).err(), Errno::IO);
  EXPECT_EQ(w.apply(kBlock, 2, 0, "more"), Errno::IO);
  EXPECT_NE(kj::runCatchingExceptions([&]() { w.store->broken().wait(w.sim.scope); }), nullptr);
  w.kill();
  w.open();
  EXPECT_NE(w.store->since(), since);
}

TEST(BlockStore, CommittedIsRememberedAndUncommittedIsListed) {
  World w(9);
  BlockId other(ChainId(5), 10);
  ASSERT_EQ(w.apply(kBlock, 1, 0, "text"), Errno::OK);
  ASSERT_EQ(w.apply(other, 1, 0, "text"), Errno::OK);
  EXPECT_EQ(w.store->uncertain().size(), 2u);
  w.store->commit(kBlock, {1, 1});
  w.store->commit(other, {1, 2});  // another version: nothing
  EXPECT_EQ(w.store->uncertain(), std::vector<BlockId>{other});
  ASSERT_EQ(w.sync(), Errno::OK);
  w.powerCut();
  w.open();
  EXPECT_EQ(w.store->uncertain(), std::vector<BlockId>{other});
  EXPECT_TRUE(KJ_ASSERT_NONNULL(w.store->find(kBlock)).committed);
}

TEST(BlockStore, EqualBytesHaveEqualDigestsHoweverTheyCame) {
  World w(10);
  BlockId a(ChainId(1), 1), b(ChainId(1), 2), c(ChainId(1), 3);
  ASSERT_EQ(w.apply(a, 1, 0, std::string(4096, 'x')), Errno::OK);
  ASSERT_EQ(w.apply(a, 2, 12288, "y"), Errno::OK);
  std::string whole = std::string(4096, 'x') + std::string(8192, 0) + "y";
  ASSERT_EQ(w.apply(b, 1, 0, whole), Errno::OK);
  ASSERT_EQ(w.apply(c, 1, 0, std::string(12289, 'x')), Errno::OK);
  EXPECT_EQ(w.all(a), w.all(b));
  EXPECT_EQ(w.store->digest(a), w.store->digest(b));
  EXPECT_NE(w.store->digest(a), w.store->digest(c));
}

TEST(StoreIdentity, AnEmptyDirectoryHasNoneAndADamagedOneIsRefused) {
  SimWorld sim(1);
  auto process = sim.machine("m").process("/s");
  auto& env = process->env;
  EXPECT_TRUE(readIdentity(env).wait(sim.scope) == nullptr);
  writeIdentity(env, {{1, 2}, {3, 4}}).wait(sim.scope);
  auto read = KJ_ASSERT_NONNULL(readIdentity(env).wait(sim.scope));
  EXPECT_EQ(read.store, (Uuid{1, 2}));
  EXPECT_EQ(read.cluster, (Uuid{3, 4}));
  sim.machine("m").disk.flipBit("/s/identity", 20, 1);
  EXPECT_EQ(KJ_ASSERT_NONNULL(readIdentity(env).wait(sim.scope)).store, (Uuid{1, 2}))
      << "from its copy";
  sim.machine("m").disk.flipBit("/s/identity.copy", 20, 1);
  EXPECT_NE(kj::runCatchingExceptions([&]() { readIdentity(env).wait(sim.scope); }), nullptr);
  env.disk.remove("identity").wait(sim.scope);
  env.disk.remove("identity.copy").wait(sim.scope);
  env.disk.makeDirectory("segments").wait(sim.scope);
  EXPECT_NE(kj::runCatchingExceptions([&]() { readIdentity(env).wait(sim.scope); }), nullptr)
      << "a store that has lost its identity is no empty directory";
}

}  // namespace
}  // namespace dfs
