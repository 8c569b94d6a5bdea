// Method: a tree with a small cache on a simulated disk, beside a std::map. DFS_SIM_SEEDS runs more seeds.

#include "storaged/tree/btree.h"

#include "storaged/tree/codec.h"
#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

namespace dfs::block {
namespace {

using Contents = std::map<std::pair<uint8_t, std::string>, std::string>;

class TreeWorld final : public DamageListener {
 public:
  explicit TreeWorld(uint64_t seed) : sim(seed) {
    EXPECT_EQ(sim.wait(process_->env.disk.makeDirectory("index")), Errno::OK);
    tree = kj::heap<BTree>(process_->env, *this, kCacheBytes);
    EXPECT_EQ(tree->create().wait(sim.scope), Errno::OK);
  }

  void survived(std::string what) override { ++repairs; }
  void cannotGoOn(std::string what) override { ++losses; }

  SimDisk& disk() { return sim.machine("m").disk; }
  bool reopen(const SimDisk::Copy& image) {
    tree = nullptr;
    disk().putBack(image);
    tree = kj::heap<BTree>(process_->env, *this, kCacheBytes);
    return tree->open().wait(sim.scope);
  }
  void change(uint8_t table, const std::string& key, std::optional<std::string> value) {
    if (value) {
      model[{table, key}] = *value;
    } else {
      model.erase({table, key});
    }
    delta_.tables[table][key] = kj::mv(value);
  }
  void changeSome() {
    // Runs of keys, so that whole nodes come and go.
    auto& random = sim.random;
    for (auto runs = 1 + random.below(6); runs > 0; --runs) {
      auto table = static_cast<uint8_t>(random.below(3));
      bool erases = random.chance(40);
      auto first = random.below(3000), count = 1 + random.below(random.chance(30) ? 900 : 5);
      for (auto n = first; n < first + count; ++n) {
        auto bytes = random.below(random.below(300) == 0 ? 12'000 : 300);
        auto key = std::to_string(100'000 + n) + std::string(n % 7 == 0 ? 200 : 0, 'k');
        change(table, key,
               erases ? std::nullopt
                      : std::optional(std::string(bytes, static_cast<char>(random.next()))));
      }
    }
  }
  Errno commit() {
    auto err = sim.wait(tree->commit(delta_));
    if (err == Errno::OK) delta_ = {};
    return err;
  }
  Contents read() {
    Contents all;
    for (uint8_t table = 0; table < 3; ++table) {
      for (auto at = tree->from(table, {}); at->valid(); at->next())
        all[{table, stringOf(at->key())}] = stringOf(at->value());
    }
    return all;
  }
  void verify() {
    while (tree->verifyMore().wait(sim.scope)) continue;
  }

  SimWorld sim;
  Contents model;
  uint32_t repairs = 0, losses = 0;

 private:
  static constexpr size_t kCacheBytes = 100'000;
  kj::Own<SimProcess> process_ = sim.machine("m").process("/s");
  KvDelta delta_;

 public:
  kj::Own<BTree> tree;
};

uint64_t treeSeeds() {
  const char* seeds = getenv("DFS_SIM_SEEDS");
  return seeds == nullptr ? 1 : std::stoul(seeds);
}

TEST(BTree, ReadsSeeTheLastCommitThatWasRenewedAndAFullDiskChangesNothing) {
  for (uint64_t seed = 1; seed <= treeSeeds(); ++seed) {
    TreeWorld w(seed);
    Contents visible;
    for (int round = 0; round < 25; ++round) {
      w.changeSome();
      w.disk().setCopiesOnWrite(true);
      if (w.sim.random.chance(20))
        w.disk().setCapacity(w.disk().usedBytes() + w.sim.random.below(20'000));
      bool isDurable = w.commit() == Errno::OK;
      w.disk().setCapacity(1U << 30);
      if (isDurable && w.sim.random.chance(60)) {
        w.tree->renew();
        visible = w.model;
      }
      ASSERT_TRUE(w.read() == visible) << seed << " " << round;
      auto key = std::to_string(100'000 + w.sim.random.below(4000));
      auto next = visible.lower_bound({1, key});
      bool hasNext = next != visible.end() && next->first.first == 1;
      auto at = w.tree->from(1, bytesOf(key));
      ASSERT_EQ(at->valid() ? stringOf(at->key()) : "", hasNext ? next->first.second : "");
      ASSERT_EQ(w.tree->get(1, bytesOf(key)) != nullptr, visible.contains({1, key}));
    }
    EXPECT_EQ(w.repairs + w.losses, 0U);
  }
}

TEST(BTree, APowerCutAtAnyStepLeavesTheOldTreeOrTheNewOne) {
  for (uint64_t seed = 1; seed <= treeSeeds(); ++seed) {
    TreeWorld w(seed);
    ASSERT_EQ(w.commit(), Errno::OK);
    for (int round = 0; round < 5; ++round) {
      auto before = w.model;
      w.changeSome();
      std::vector<SimDisk::Copy> cuts;
      w.disk().onStep([&]() { cuts.push_back(w.disk().copy()); });
      ASSERT_EQ(w.commit(), Errno::OK);
      w.disk().onStep(nullptr);
      auto end = w.disk().copy();
      for (const auto& cut : cuts) {
        ASSERT_TRUE(w.reopen(cut));
        auto found = w.read();
        ASSERT_TRUE(found == before || found == w.model) << seed;
      }
      ASSERT_TRUE(w.reopen(end));
      ASSERT_TRUE(w.read() == w.model) << seed;
    }
    EXPECT_EQ(w.repairs + w.losses, 0U);
  }
}

TEST(BTree, DamageToOneFileCostsNothingAndIsRepairedBeforeTheOtherIsLost) {
  for (uint64_t seed = 1; seed <= treeSeeds(); ++seed) {
    TreeWorld w(seed);
    for (int round = 0; round < 12; ++round) {
      w.changeSome();
      ASSERT_EQ(w.commit(), Errno::OK);
      auto path = std::string("/s/") + kTreeFiles[w.sim.random.below(2)];
      auto sectors = w.disk().writtenSectors(path);
      for (int i = 0; i < 3; ++i)
        w.disk().damage(path, sectors[w.sim.random.below(sectors.size())] + w.sim.random.below(40),
                        SimDisk::kDamages[round % 6]);
      ASSERT_TRUE(w.reopen(w.disk().copy()));
      ASSERT_TRUE(w.read() == w.model) << seed << " " << round;
      w.verify();
    }
    EXPECT_GT(w.repairs, 0U);
    EXPECT_EQ(w.losses, 0U);
  }
}

TEST(BTree, AKeyOfAPageThatIsBadInBothFilesIsNeverAbsent) {
  TreeWorld w(1);
  for (int n = 1000; n < 2000; ++n) w.change(0, std::to_string(n), "value");
  ASSERT_EQ(w.commit(), Errno::OK);
  for (const auto* name : kTreeFiles)
    w.disk().damage(std::string("/s/") + name, 3 * kPageBytes, SimDisk::Damage::ZEROED);
  ASSERT_TRUE(w.reopen(w.disk().copy()));
  uint32_t failed = 0;
  for (int n = 1000; n < 2000; ++n)
    failed += kj::runCatchingExceptions([&]() {
                EXPECT_TRUE(w.tree->get(0, bytesOf(std::to_string(n))) != nullptr);
              }) != nullptr;
  EXPECT_GT(failed, 0U);
  EXPECT_LT(failed, 500U);
  EXPECT_EQ(w.losses, failed);
}

TEST(BTree, AScrubRestoresCachedPagesThatAreBadInBothFiles) {
  TreeWorld w(1);
  for (int n = 1000; n < 1500; ++n) w.change(0, std::to_string(n), "value");
  w.change(0, "several pages", std::string(9000, 'v'));
  ASSERT_EQ(w.commit(), Errno::OK);
  w.tree->renew();
  ASSERT_TRUE(w.read() == w.model);
  for (const auto* name : kTreeFiles) {
    auto path = std::string("/s/") + name;
    for (auto offset : w.disk().writtenSectors(path))
      w.disk().damage(path, offset, SimDisk::Damage::ZEROED);
  }
  w.verify();
  EXPECT_EQ(w.losses, 0U);
  ASSERT_TRUE(w.reopen(w.disk().copy()));
  EXPECT_TRUE(w.read() == w.model);
}

TEST(BTree, KeysThatAscendInManyPlacesFillTheirPagesAndErasingThemShrinksTheFiles) {
  TreeWorld w(1);
  constexpr size_t kPlaces = 10, kEach = 1000, kEntryBytes = 100;
  for (size_t n = 0; n < kEach; ++n) {
    for (size_t place = 0; place < kPlaces; ++place)
      w.change(0, std::to_string(1'000'000 + place * 100'000 + n),
               std::string(kEntryBytes - 10, 'v'));
    if (n % 10 != 9) continue;
    ASSERT_EQ(w.commit(), Errno::OK);
    w.tree->renew();
  }
  auto written = w.disk().writtenSectors("/s/index/tree-a").size() * kPageBytes;
  EXPECT_LT(written, kPlaces * kEach * kEntryBytes * 5 / 4);
  for (const auto& entry : Contents(w.model)) w.change(0, entry.first.second, std::nullopt);
  for (int commits = 0; commits < 3; ++commits) {
    ASSERT_EQ(w.commit(), Errno::OK);
    w.tree->renew();
  }
  EXPECT_LT(w.disk().usedBytes("tree-a"), written / 2);
}

}  // namespace
}  // namespace dfs::block
