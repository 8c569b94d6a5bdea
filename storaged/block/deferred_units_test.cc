// Synced overwrites of a segment file that cannot be opened for a while (B15).

#include "tests/support/storaged/test_store.h"

#include <algorithm>

namespace dfs::store_test {
namespace {

struct BadInode : World {
  // Four small blocks in one segment file, whose synced overwrites are only in the log when the file stops opening.
  static constexpr uint32_t kUnits = 3;

  explicit BadInode(uint64_t seed, Format format = Format::TREE) : World(seed, 512 << 20, format) {
    for (uint64_t i = 1; i <= 4; ++i) write({ChainId(5), i}, 0, kUnits);
    store->close().wait(sim.scope);
    restart();
    for (uint64_t i = 1; i <= 4; ++i) write({ChainId(5), i}, i % kUnits, 1);
    EXPECT_EQ(sync(), Errno::OK);
    powerCut();
    keepsLmdb = false;
    auto files = disk().files();
    segment = *std::find_if(files.begin(), files.end(),
                            [](const auto& path) { return path.ends_with("/16k-000000"); });
    disk().failOpens(segment);
  }

  SimDisk& disk() { return machine().disk; }
  void restart() {
    kill();
    open();
  }
  void write(BlockId block, uint32_t unit, uint32_t count) {
    std::string text(size_t{count} * kUnitBytes, static_cast<char>('a' + ++version % 26));
    ASSERT_EQ(apply(block, version, unit * kUnitBytes, text), Errno::OK);
    model[block].replace(size_t{unit} * kUnitBytes, text.size(), text);
  }
  void expectAll() {
    for (const auto& [block, text] : model) EXPECT_TRUE(all(block) == text) << block.value;
  }
  bool hasDeferred() { return disk().usedBytes("/deferred/") > 0; }

  std::string segment;
  std::map<BlockId, std::string> model;
  uint64_t version = 0;
};

TEST(DeferredUnits, B15OverwritesReadBackWhenTheirFileOpensAgain) {
  for (auto format : {Format::LMDB, Format::TREE}) {
    BadInode w(1, format);
    w.open();
    EXPECT_FALSE(w.read({ChainId(5), 1}, 0, kUnitBytes).ok());
    w.sim.pass(70'000);
    w.restart();
    w.disk().failOpens("");
    w.expectAll();
    EXPECT_FALSE(w.hasDeferred());
  }
}

TEST(DeferredUnits, B15APowerCutAtAnyStepLosesNoneAndUndoesNoLaterWrite) {
  for (auto format : {Format::LMDB, Format::TREE}) {
    BadInode w(1, format);
    std::vector<SimDisk::Copy> cuts;
    w.disk().onStep([&]() { cuts.push_back(w.disk().copy()); });
    w.open();
    w.disk().failOpens("");
    w.expectAll();
    w.disk().onStep(nullptr);
    auto before = w.model;
    for (const auto& cut : cuts) {
      w.powerCut();
      w.disk().putBack(cut);
      w.model = before;
      w.restart();
      w.expectAll();
      w.write({ChainId(5), 1}, 1, 1);
      w.store->close().wait(w.sim.scope);
      w.powerCut();
      w.restart();
      w.expectAll();
      ASSERT_FALSE(w.hasDeferred());
    }
  }
}

TEST(DeferredUnits, B15TheyNeverLandOnWhatHasTakenTheirPlace) {
  // Method: the file comes and goes while blocks are overwritten, erased and created; a map of strings is the model.
  for (uint64_t seed = 0; seed < 12; ++seed) {
    SCOPED_TRACE(seed);
    BadInode w(seed);
    auto& random = w.sim.random;
    w.restart();
    for (int step = 0; step < 60; ++step) {
      BlockId block(ChainId(5), 1 + random.below(8));
      if (random.chance(25)) {
        ASSERT_EQ(w.sync(), Errno::OK);
        w.powerCut();
        w.disk().failOpens(random.chance(60) ? w.segment : "");
        w.restart();
      } else if (random.chance(10)) {
        w.disk().failOpens("");
        w.sim.pass(random.below(40'000));
      } else if (!w.model.contains(block)) {
        w.write(block, 0, BadInode::kUnits);
      } else if (random.chance(20)) {
        ASSERT_EQ(w.store->erase(block).wait(w.sim.scope), Errno::OK);
        w.model.erase(block);
      } else {
        w.write(block, random.below(BadInode::kUnits), 1);
      }
    }
    w.disk().failOpens("");
    w.expectAll();
  }
}

}  // namespace
}  // namespace dfs::store_test
