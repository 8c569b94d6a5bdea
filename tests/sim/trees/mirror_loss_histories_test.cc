// Mirrors whose source or copy has lost data, with updates that are killed anywhere (E13, J10).

#include "tests/sim/mirror_history.h"

namespace dfs {
namespace {

struct LossyMirror : MirrorHistory {
  using Sector = std::tuple<std::string, std::string, uint64_t>;  // machine, file, offset

  explicit LossyMirror(uint64_t seed) : MirrorHistory(seed), random(seed) {}

  std::set<Sector> sectors() {
    pass(15'000);
    std::set<Sector> all;
    for (const auto* store : {"store1", "store2"}) {
      auto& disk = world.machine(store).disk;
      for (auto& path : disk.files()) {
        if (path.find("/segments/") == std::string::npos) continue;
        for (auto offset : disk.writtenSectors(path)) all.emplace(store, path, offset);
      }
    }
    return all;
  }
  void loseWhatIsWrittenBy(const std::function<void()>& work) {
    auto before = sectors();
    work();
    for (const auto& sector : sectors()) {
      const auto& [store, path, offset] = sector;
      if (!before.contains(sector)) world.machine(store).disk.flipBit(path, offset, 3);
    }
  }
  void put(const std::string& path, char letter) {
    ASSERT_EQ(user->write(path, 0, std::string(kBytes, letter)), Errno::OK);
  }
  std::string letterOf(const std::string& path) {
    // As a new process reads it.
    MirrorCommand reader(*this, 1, "source");
    auto inode = reader.user.find(path);
    std::string letter = "none";
    if (inode.isFile()) {
      auto file = reader.user.end(reader.user.tree.open(inode, O_RDONLY));
      auto data = get(file->read(0, kBytes));
      std::string text = data.ok() ? std::string(data->begin(), data->end()) : "";
      letter = !data.ok()                             ? "lost"
               : text == std::string(kBytes, text[0]) ? text.substr(0, 1)
                                                      : "mixed";
    }
    reader.exit();
    return letter;
  }
  std::string syncDespiteKills() {
    for (uint32_t kills = 0;; ++kills) {
      auto steps = random.below(2) == 0 ? kEveryStep : StepOptions();
      auto result = sync({.steps = steps, .killAfterMs = random.below(150 + 40 * kills)});
      if (result != "killed") return result.empty() ? sync() : result;  // it may have been resumed
    }
  }

  static constexpr size_t kBytes = size_t{3} * kRandomTreeBlockBytes;
  SimRandom random;
};

TEST(MirrorLossHistories, E13LostFilesStopNoUpdateAndAreFetchedOnceTheyAreWhole) {
  const char* seeds = getenv("DFS_SIM_SEEDS");
  for (uint64_t seed = 1; seed <= (seeds == nullptr ? 16 : std::stoul(seeds)) && !HasFailure();
       ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    LossyMirror c(seed);
    auto source = c.user->find("source")->ino;
    for (const auto* name : {"source/changed", "source/sound"}) c.put(name, 'a');
    ASSERT_TRUE(c.get(c.vfs(0).link(c.user->find("source/changed")->ino, source, "link", {})).ok());
    ASSERT_EQ(c.sync(), "");
    c.put("source/rotten", 'r');
    c.loseWhatIsWrittenBy([&c]() { ASSERT_EQ(c.sync(), ""); });
    c.loseWhatIsWrittenBy([&c]() {
      for (const auto* name : {"source/changed", "source/new"}) c.put(name, 'b');
    });
    c.put("source/sound", 'b');
    ASSERT_EQ(c.letterOf("copy/rotten"), "lost");
    c.pass(3'000);

    ASSERT_EQ(c.syncDespiteKills(), "");
    EXPECT_EQ(c.letterOf("copy/sound"), "b");
    EXPECT_EQ(c.letterOf("copy/rotten"), "r");
    EXPECT_EQ(c.letterOf("copy/changed") + c.letterOf("copy/link"), "aa");
    EXPECT_EQ(c.letterOf("copy/new"), "none");
    EXPECT_NE(c.record()->error, "");
    auto copies = c.user->snapshotsOf("copy");
    EXPECT_EQ(std::ranges::count_if(copies, std::not_fn(isPartialName), &SnapshotInfo::name), 1);

    for (const auto* name : {"source/changed", "source/new"}) {
      SetAttr empty{.size = true};
      ASSERT_TRUE(c.get(c.vfs(0).setattr(c.user->find(name)->ino, empty, nullptr, {})).ok());
      c.put(name, 'c');
    }
    ASSERT_EQ(c.syncDespiteKills(), "");
    EXPECT_EQ(c.state("copy"), c.state("source"));
    EXPECT_EQ(c.record()->error, "");
    EXPECT_EQ(c.verify(), 0U);
  }
}

}  // namespace
}  // namespace dfs
