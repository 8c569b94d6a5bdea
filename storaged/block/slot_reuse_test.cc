// Method: a store on a file system without hole punching is filled with blocks of one size. Seeded rounds erase some, truncated or whole,
// end the store in any way, and fill it again. It must report the erased space as free, take as many blocks as at first, and keep the
// contents of all. DFS_SIM_SEEDS runs more seeds.

#include "tests/sim/world/sim_file.h"
#include "tests/support/storaged/index_audit.h"
#include "tests/support/storaged/test_store.h"

#include <algorithm>
#include <random>

namespace dfs::store_test {
namespace {

constexpr uint64_t kDiskBytes = 160 << 20;
constexpr std::array<uint32_t, 4> kSizes{kBlockBytes, 1 << 20, 300 << 10, 200 << 10};

class Refills {
 public:
  explicit Refills(uint64_t seed)
      : w_(seed, kDiskBytes),
        random_(seed),
        blockBytes_(kSizes[(seed + (seed - 1) / 4) % kSizes.size()]) {
    w_.machine().disk.setPunches(false);
  }

  void run(uint32_t rounds) {
    fill();
    auto capacity = blocks_.size();
    auto tolerance = 2 + capacity / 50;  // the index, the checksums and the logs vary
    ASSERT_GT(capacity * blockBytes_, kDiskBytes / 2);
    for (uint32_t round = 0; round < rounds && !testing::Test::HasFailure(); ++round) {
      SCOPED_TRACE(round);
      eraseSome();
      auto how = static_cast<End>(round % 4);
      end(how);
      w_.sim.pass(random_() % 3);
      if (random_() % 3 == 0) fill();  // while the store measures
      w_.sim.pass(30'000);
      auto free = w_.store->space().freeBytes, floor = w_.store->reserveBytes();
      auto promised = blocks_.size() + (free - std::min(free, floor)) / blockBytes_;
      EXPECT_GE(promised + tolerance, capacity);
      fill();
      EXPECT_GE(blocks_.size() + tolerance, capacity);
      // A power cut can leave slots without space among the written ones, which inflates the estimate.
      if (how == End::POWER_CUT) continue;
      EXPECT_LE(promised, capacity + tolerance);
      EXPECT_LT(w_.machine().disk.usedBytes() + floor / 2, kDiskBytes) << "it has used its floor";
    }
    check();
  }

 private:
  enum class End { NONE, CLOSE, KILL, POWER_CUT };

  std::string piece(BlockId block, uint32_t offset) const {
    auto letter = static_cast<char>('a' + (block.sequence() + offset / kWriteBytesMax) % 26);
    std::string text(std::min(blockBytes_ - offset, kWriteBytesMax), letter);
    return text;
  }

  void erase(BlockId block) { EXPECT_EQ(w_.store->erase(block).wait(w_.sim.scope), Errno::OK); }

  bool create(BlockId block) {
    for (uint32_t offset = 0; offset < blockBytes_; offset += kWriteBytesMax) {
      auto err = w_.apply(block, 1 + offset / kWriteBytesMax, offset, piece(block, offset));
      if (err == Errno::OK) continue;
      EXPECT_EQ(err, Errno::NO_SPACE);
      if (offset > 0) erase(block);
      return false;
    }
    return true;
  }

  void fill() {
    while (create(BlockId(ChainId(1), ++created_))) blocks_.emplace_back(ChainId(1), created_);
  }

  void eraseSome() {
    std::shuffle(blocks_.begin(), blocks_.end(), random_);
    auto staying = blocks_.size() * (1 + random_() % 7) / 10;
    if (random_() % 2 == 0) {
      for (auto i = staying; i < blocks_.size(); ++i)
        EXPECT_EQ(w_.apply(blocks_[i], 9, 0, "", kUnitBytes), Errno::OK);
      w_.sim.pass(15'000);
    }
    for (; blocks_.size() > staying; blocks_.pop_back()) erase(blocks_.back());
    EXPECT_EQ(w_.sync(), Errno::OK);
    w_.sim.pass(random_() % 4000);
  }

  void end(End how) {
    if (how == End::NONE) return;
    if (how == End::CLOSE) w_.store->close().wait(w_.sim.scope);
    w_.kill();
    if (how == End::POWER_CUT) w_.powerCut();
    w_.open();
  }

  void check() {
    for (auto block : blocks_) {
      for (uint32_t offset = 0; offset < blockBytes_; offset += kWriteBytesMax) {
        auto text = w_.read(block, offset, kWriteBytesMax);
        ASSERT_TRUE(text.ok() && *text == piece(block, offset)) << block.sequence();
      }
    }
    EXPECT_EQ(auditIndex(*w_.store), "");
  }

  World w_;
  std::mt19937_64 random_;
  const uint32_t blockBytes_;
  std::vector<BlockId> blocks_;
  uint64_t created_ = 0;
};

TEST(SlotReuse, R8ErasedSpaceIsFreeAcrossRestartsWithoutHolePunching) {
  const char* seeds = getenv("DFS_SIM_SEEDS");
  for (uint64_t seed = 1; seed <= (seeds == nullptr ? 4 : std::stoul(seeds)); ++seed) {
    SCOPED_TRACE(seed);
    Refills(seed).run(4);
  }
}

struct UnpunchedSegment : World {
  // Some slots of one segment are written and synced, on a file system without hole punching.
  static constexpr uint64_t kBlocks = 6, kBytesEach = 300U << 10;

  UnpunchedSegment() : World(1, kDiskBytes) {
    machine().disk.setPunches(false);
    write(kBlocks);
  }

  void write(uint64_t blocks) {
    const std::string text(kBytesEach, 'x');
    for (; blocks > 0; --blocks) ASSERT_EQ(apply({ChainId(1), ++created}, 1, 0, text), Errno::OK);
    ASSERT_EQ(sync(), Errno::OK);
    sim.pass(15'000);
  }
  void erase(uint32_t blocks) {
    for (auto block : store->list(BlockId(), blocks))
      ASSERT_EQ(store->erase(block).wait(sim.scope), Errno::OK);
    ASSERT_EQ(sync(), Errno::OK);
    sim.pass(15'000);
  }
  void refillAndFreeOneSlot() {
    ASSERT_EQ(unitsOnDisk(), 0U) << "the segment was not emptied";
    write(2);
    erase(1);
    ASSERT_EQ(unitsOnDisk(), 2 * kBytesEach / kUnitBytes);
  }
  void expectOneReusableSlot() {
    auto reusable = store->space().freeBytes + machine().disk.usedBytes() - kDiskBytes;
    EXPECT_GE(reusable, kBytesEach);
    EXPECT_LT(reusable, kBytesEach + kBytesEach / 4);  // slots for checksums count too
  }

  uint64_t created = 0;
};

TEST(SlotReuse, R8UnwrittenSlotsOfARefilledSegmentAreNotCountedAsFreeSpace) {
  UnpunchedSegment w;
  w.erase(UnpunchedSegment::kBlocks);
  w.refillAndFreeOneSlot();
  w.expectOneReusableSlot();

  w.store->close().wait(w.sim.scope);
  w.kill();
  w.open();
  w.sim.pass(15'000);
  w.expectOneReusableSlot();
}

TEST(SlotReuse, R8ErasedSpaceIsFreeAfterAPowerCutWhileASegmentIsEmptied) {
  UnpunchedSegment w;
  auto& disk = w.machine().disk;
  std::vector<SimDisk::Copy> cuts;
  disk.onStep([&]() { cuts.push_back(disk.copy()); });
  w.erase(UnpunchedSegment::kBlocks);
  disk.onStep(nullptr);
  ASSERT_EQ(w.unitsOnDisk(), 0U);
  // The truncation is not synced, so a power cut may bring the file's length back without its space.
  auto hasOldLength = [](const SimDisk::Copy& cut) {
    return cut.files.at("/store/segments/000000")->size > 0;
  };
  auto last = disk.copy();
  for (int tries = 0; tries < 100 && !hasOldLength(last); ++tries) last = disk.copy();
  ASSERT_TRUE(hasOldLength(last));
  cuts.push_back(last);

  bool leftSpaceWithoutBlocks = false;
  for (size_t i = 0; i < cuts.size() && !HasFailure(); ++i) {
    SCOPED_TRACE(i);
    w.powerCut();
    disk.putBack(cuts[i]);
    bool hasSpace = w.unitsOnDisk() > 0;
    w.open();
    leftSpaceWithoutBlocks |= hasSpace && w.store->blockCount() == 0;
    w.erase(UnpunchedSegment::kBlocks);
    w.refillAndFreeOneSlot();
    w.expectOneReusableSlot();
  }
  EXPECT_TRUE(leftSpaceWithoutBlocks);
}

TEST(SlotReuse, R8AnUnusedSegmentIsEmptiedWhereFilesSeemToOccupyNothing) {
  World w(1, kDiskBytes);
  w.machine().disk.setPunches(false);
  w.machine().disk.hideAllocation();
  ASSERT_EQ(w.apply(kBlock, 1, 0, std::string(kWriteBytesMax, 'x')), Errno::OK);
  ASSERT_EQ(w.store->erase(kBlock).wait(w.sim.scope), Errno::OK);
  w.sim.pass(15'000);
  EXPECT_EQ(w.unitsOnDisk(), 0U);
}

TEST(SlotReuse, R8ErasedSlotsAreReusedWhereFilesSeemToOccupyNothing) {
  World w(1, kDiskBytes);
  w.machine().disk.setPunches(false);
  w.machine().disk.hideAllocation();
  const std::string text(kWriteBytesMax, 'x');
  auto id = [](uint64_t n) { return BlockId(ChainId(1), n); };
  uint64_t count = 0;
  while (w.apply(id(count + 1), 1, 0, text) == Errno::OK) ++count;
  for (uint64_t n = 1; n <= count; n += 2)
    ASSERT_EQ(w.store->erase(id(n)).wait(w.sim.scope), Errno::OK);
  w.store->close().wait(w.sim.scope);
  w.kill();
  w.open();
  w.sim.pass(15'000);
  EXPECT_LE(w.store->space().freeBytes, kDiskBytes);
  for (uint64_t n = 1; n < count / 2; ++n)
    ASSERT_EQ(w.apply(id(count + 1 + n), 1, 0, text), Errno::OK) << n;
  for (uint64_t n = 2; n <= count; n += 2) ASSERT_TRUE(w.all(id(n)) == text) << n;
}

TEST(SlotReuse, R8AStoreThatOverestimatesItsRoomRefusesWritesAndLosesNothing) {
  World w(1, kDiskBytes);
  w.machine().disk.setPunches(false);
  const std::string large(kWriteBytesMax, 'l'), small(300 << 10, 's');
  auto id = [](uint64_t n) { return BlockId(ChainId(1), n); };
  uint64_t count = 0;
  while (w.apply(id(count + 1), 1, 0, count % 2 == 0 ? small : large) == Errno::OK) ++count;
  for (uint64_t n = 1; n <= count; n += 2)
    ASSERT_EQ(w.store->erase(id(n)).wait(w.sim.scope), Errno::OK);
  w.sim.pass(15'000);
  auto refused = count + 1;
  while (w.apply(id(refused), 1, 0, large) == Errno::OK) ++refused;
  EXPECT_GT(w.machine().disk.usedBytes() + 2 * large.size(), kDiskBytes) << "it kept its floor";

  // Slots with too little space must not hide the one that has enough.
  auto freed = count * 3 / 8 * 2;
  ASSERT_EQ(w.store->erase(id(freed)).wait(w.sim.scope), Errno::OK);
  auto err = Errno::NO_SPACE;
  for (uint64_t tries = 0; tries < count && err == Errno::NO_SPACE; ++tries) {
    w.sim.pass(15'000);
    err = w.apply(id(freed), 1, 0, large);
  }
  ASSERT_EQ(err, Errno::OK);
  ASSERT_EQ(w.sync(), Errno::OK);

  w.powerCut();
  w.open();
  for (uint64_t n = 1; n < refused; ++n) {
    if (n <= count && n % 2 == 1) continue;
    ASSERT_TRUE(w.all(id(n)) == large) << n;
    ASSERT_EQ(w.store->erase(id(n)).wait(w.sim.scope), Errno::OK);
  }
  w.sim.pass(15'000);
  EXPECT_EQ(w.unitsOnDisk(), 0U);
}

}  // namespace
}  // namespace dfs::store_test
