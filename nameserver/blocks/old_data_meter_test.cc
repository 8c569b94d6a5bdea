// Files are rewritten unit by unit, copied and deleted under snapshots. A model names each stored
// unit, and its figures are differences of sets.

#include "nameserver/blocks/old_data_meter.h"

#include "tests/sim/world/world.h"
#include "tests/support/nameserver/test_world.h"

#include <algorithm>

namespace dfs {
namespace {

struct MeteredWorld : TestWorld {
  static constexpr uint32_t kUnits = 4, kBytes = kUnits * kUnitBytes;
  using Blocks = std::map<uint64_t, BlockId>;  // by file

  MeteredWorld() : TestWorld(kNameStoreFormat, kBytes) {
    watch = false;
    storage();
    nextBlock = allot(100, 0, 7, 100'000).firsts.at(0);
    run([](auto d) {
      d.initSetKeeping().setDirectory(kRoot);
      d.getSetKeeping().setDays(1);
    });
  }

  uint64_t newFile() {
    auto name = std::to_string(index);
    auto ino = create(kRoot, name).ino;
    names[ino] = name;
    return ino;
  }
  void rewrite(uint64_t ino, uint32_t unit) {
    BlockId block(nextBlock++);
    for (uint32_t i = 0; i < kUnits; ++i)
      stored[block][i] = i == unit || !live.contains(ino) ? ++nextUnit : stored[live[ino]][i];
    EXPECT_EQ(publish(ino, kBytes, {{0, block, kBytes, false}}).err, Errno::OK);
    live[ino] = block;
  }
  void step(SimRandom& random) {
    if (live.empty() || random.chance(15)) return rewrite(newFile(), 0);
    auto ino = std::next(live.begin(), random.below(live.size()))->first;
    if (random.chance(45)) return rewrite(ino, random.below(kUnits));
    if (random.chance(35)) {
      auto copy = newFile();
      clone(ino, 0, 1, copy, 0, kBytes);
      live[copy] = live[ino];
    } else if (random.chance(65)) {
      reap(unlink(kRoot, names[ino]).ino);
      trash.insert(live.extract(ino));
    } else {
      auto taken = run([this](auto d) {
        d.initChangeSnapshots().setDirectory(kRoot);
        d.getChangeSnapshots().initCreate().setName(bytesOf(std::to_string(index)));
      });
      snapshots[taken.count] = live;
    }
  }

  Sharers neighbours(const std::vector<BlockId>& blocks) {
    Sharers all;
    for (uint32_t i = 0; i < kUnits; ++i) {
      std::map<uint64_t, BlockId> previous;
      for (auto& [block, units] : stored) {
        auto lower = q.isNamed(block) ? std::exchange(previous[units[i]], block) : BlockId();
        if (lower.value != 0) all.of[block][lower][i] = all.of[lower][block][i] = true;
      }
    }
    std::erase_if(all.of,
                  [&blocks](auto& one) { return std::ranges::count(blocks, one.first) == 0; });
    return all;
  }
  uint64_t addedBytes(std::set<uint64_t>& seen, const Blocks& files) {
    auto before = seen.size();
    for (auto& [ino, block] : files) seen.insert(stored[block].begin(), stored[block].end());
    return (seen.size() - before) * kUnitBytes;
  }
  size_t measure() {
    world.pass(60'000);
    size_t steps = 1;
    while (kj::Promise<bool>(meter.scanSome()).wait(world.scope)) ++steps;
    return steps;
  }
  void compare() {
    std::set<uint64_t> seen, seenBlocks;
    addedBytes(seen, live);
    auto outsideHistory = seen;
    uint64_t bound = trash.size() * kBytes, history = addedBytes(seen, trash), shared = 0;
    EXPECT_EQ(meter.ofHistory(bound), history);
    for (auto& [ino, bytes] : meter.sharedBytesInHistory()) shared += bytes;
    EXPECT_EQ(bound - shared, history);
    auto wholeBlocks = [&seenBlocks](const Blocks& files) {
      auto before = seenBlocks.size();
      for (auto& one : files) seenBlocks.insert(one.second.value);
      return (seenBlocks.size() - before) * kBytes;
    };
    wholeBlocks(live);
    wholeBlocks(trash);
    for (auto& [id, files] : snapshots) {
      EXPECT_EQ(meter.ofSnapshot(id, wholeBlocks(files)), addedBytes(seen, files));
      addedBytes(outsideHistory, files);
    }
    EXPECT_EQ(meter.reclaimable(bound), addedBytes(outsideHistory, trash));
  }

  uint64_t nextBlock = 0, nextUnit = 0;
  std::map<BlockId, std::array<uint64_t, kUnits>> stored;
  std::map<uint64_t, std::string> names;
  Blocks live, trash;
  std::map<uint64_t, Blocks, std::greater<>> snapshots;
  bool storeIsDown = false;
  SimWorld world{1};
  kj::Own<SimProcess> server = world.machine("name1").process("/data");
  OldDataMeter meter{server->env.clock, q,
                     [this](const std::vector<BlockId>& blocks) -> kj::Promise<Sharers> {
                       return storeIsDown ? Sharers{{}, false} : neighbours(blocks);
                     }};
};

TEST(OldDataMeter, CountsEachStoredUnitOnce) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    SimRandom random(seed);
    MeteredWorld w;
    for (int round = 0; round < 4; ++round) {
      for (int i = 0; i < 15; ++i) w.step(random);
      w.measure();
      w.compare();
    }
  }
}

TEST(OldDataMeter, AScanOfManyStepsMissesNothing) {
  SimRandom random(1);
  MeteredWorld w;
  for (int i = 0; i < 400; ++i) w.rewrite(w.newFile(), 0);
  for (int i = 0; i < 1000; ++i) w.step(random);
  EXPECT_GT(w.measure(), 3U);
  w.compare();
}

TEST(OldDataMeter, PassesOverABlockWithVeryManyUsers) {
  constexpr uint64_t kBytes = MeteredWorld::kBytes;
  MeteredWorld w;
  auto original = w.newFile(), copies = w.newFile();
  w.rewrite(original, 0);
  for (uint64_t row = 0; row < meta::kClaimsPerStepMax; ++row)
    ASSERT_EQ(w.clone(original, 0, 1, copies, row, (row + 1) * kBytes).err, Errno::OK);
  w.reap(w.unlink(kRootInode.value, w.names[original]).ino);
  w.measure();
  EXPECT_EQ(w.meter.ofHistory(kBytes), kBytes);
}

TEST(OldDataMeter, ReadsTheUsersOfManyNeighboursInShortSteps) {
  constexpr uint64_t kBytes = MeteredWorld::kBytes, kFiles = 32, kCopies = 512;
  MeteredWorld w;
  for (uint64_t i = 0; i < kFiles; ++i) {
    auto file = w.newFile(), old = w.newFile();
    w.rewrite(file, 0);
    w.clone(file, 0, 1, old, 0, kBytes);
    w.reap(w.unlink(kRootInode.value, w.names[old]).ino);
    w.trash[old] = w.live[file];
    w.rewrite(file, 0);
    auto copies = w.newFile();
    for (uint64_t row = 0; row < kCopies; ++row)
      ASSERT_EQ(w.clone(file, 0, 1, copies, row, (row + 1) * kBytes).err, Errno::OK);
  }
  kj::Promise<bool> scan = nullptr;
  auto longest = w.kv.accessesOf([&] {
    scan = w.meter.scanSome();
    scan.poll(w.world.scope);
  });
  while (!scan.poll(w.world.scope)) {
    longest = std::max(longest, w.kv.accessesOf([&] {
      w.world.pass(1);
      scan.poll(w.world.scope);
    }));
  }
  EXPECT_FALSE(scan.wait(w.world.scope));
  EXPECT_LT(longest, kFiles * kCopies);
  w.compare();
}

TEST(OldDataMeter, AsksAgainAfterAStoreWasDown) {
  SimRandom random(1);
  MeteredWorld w;
  for (int i = 0; i < 60; ++i) w.step(random);
  w.storeIsDown = true;
  w.measure();
  w.storeIsDown = false;
  w.measure();
  w.compare();
}

}  // namespace
}  // namespace dfs
