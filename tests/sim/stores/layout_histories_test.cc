// C14, H12: healing keeps what blocks share, and finds small files side by side.

#include "tests/sim/block_history.h"

namespace dfs {
namespace {

struct SnapshottedImage : BlockHistory {
  static constexpr uint32_t kUnits = 2 * kBlock / kUnitBytes, kSnapshots = 6;

  SnapshottedImage() : file(make(0, "image")), text(put(file, 0, 2 * kBlock)) {
    for (uint32_t i = 0; i < kSnapshots; ++i) {
      freeze();
      auto at = (3 + 20 * i) * kUnitBytes;
      text.replace(at, kUnitBytes, put(file, at, kUnitBytes));
    }
  }
  void freeze() {
    auto name = "s" + std::to_string(frozen.size());
    snapshot(name.c_str());
    frozen[name] = text;
  }
  void expectIntact() {
    EXPECT_TRUE(contents(file.attr.ino) == text);
    for (auto& [name, was] : frozen)
      EXPECT_TRUE(contents(inSnapshot(name.c_str(), "image")) == was) << name;
    EXPECT_EQ(fsck(), std::vector<std::string>());
  }

  File file;
  std::string text;
  std::map<std::string, std::string> frozen;
};

TEST(LayoutHistories, C14ASnapshottedImageTakesNoMoreSpaceAfterHealing) {
  SnapshottedImage c;
  for (uint32_t store : {0, 1}) {
    c.loseDisk(store);
    c.pass(5'000);
    c.startStore(store);
    ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  }
  EXPECT_EQ(c.unitsOnDisk(), SnapshottedImage::kUnits + SnapshottedImage::kSnapshots);
  c.expectIntact();
}

TEST(LayoutHistories, TheFirstWriteAfterASnapshotSurvivesEitherStore) {
  SnapshottedImage c;
  for (uint32_t store : {0, 1}) {
    c.freeze();
    c.text.replace(0, 1, std::to_string(store));
    auto blocks = c.store(store).store().blockCount();
    auto written = c.writing(0, c.file.opened.handle, c.text.substr(0, 1)).eagerlyEvaluate(nullptr);
    auto& timer = c.client(0).process->env.clock.timer();
    for (int i = 0; i < 100'000 && c.store(store).store().blockCount() == blocks; ++i)
      c.world.wait(timer.afterDelay(20 * kj::MICROSECONDS));
    c.powerCutStore(store);
    EXPECT_TRUE(c.get(kj::mv(written)).ok());
    EXPECT_FALSE(c.lossTold(c.file));
    c.startStore(store);
    ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  }
  EXPECT_LE(c.unitsOnDisk(), SnapshottedImage::kUnits + 2 * SnapshottedImage::kSnapshots);
  c.expectIntact();
}

TEST(LayoutHistories, H12ManySmallFilesGoToChainsInRunsWhileALargeOneIsStriped) {
  BlockHistory c;
  auto& store = c.store(0).store();
  auto chainsTakenBy = [&](auto work) {
    auto before = store.list(BlockId(), 1000);
    work();
    EXPECT_EQ(c.get(c.vfs(0).fsync(kRootInode, false)), Errno::OK);
    std::set<ChainId> chains;
    for (auto block : store.list(BlockId(), 1000)) {
      if (!std::ranges::binary_search(before, block)) chains.insert(block.chain());
    }
    return chains.size();
  };
  int files = 0;
  auto smallFiles = [&]() {
    for (int i = 0; i < 128; ++i) c.makeWritten(std::to_string(++files).c_str(), "small");
  };
  EXPECT_GT(chainsTakenBy(smallFiles), 32U);
  chainsTakenBy(smallFiles);
  c.pass(100);
  EXPECT_LE(chainsTakenBy(smallFiles), 3U);
  EXPECT_GE(chainsTakenBy([&]() { c.put(c.make(0, "large"), 0, 4 * BlockHistory::kBlock); }), 3U);
}

}  // namespace
}  // namespace dfs
