#include "tools/rescue/found_blocks.h"

#include "common/base/checksum.h"
#include "storaged/coding/block_coder.h"
#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

#include <random>

namespace dfs {
namespace {

using Contents = std::vector<kj::byte>;
constexpr BlockId kRescued(ChainId(5), 9);
constexpr BlockVersion kBefore{3, 6}, kTag{3, 7};

class StoppedStores {
  // Each replica, manifest and fragment is on a store of its own.
 public:
  explicit StoppedStores(ErasureCode code = {2, 1}, uint32_t length = 10 * kUnitBytes - 5)
      : contents(length), manifest{kRescued, code, kTag, length, unitRange(0, unitsUpTo(length))} {
    std::generate(contents.begin(), contents.end(), std::mt19937(length));
    encode();
  }

  void encode() { fragments = encodeBlock(manifest, {contents.data(), contents.size()}); }
  void addFragment(uint8_t position, bool isSealed = true, const UnitSet& damaged = {}) {
    BlockId key(ChainId(kLastBlock.chain().value + 1 + position), kRescued.sequence());
    add(key, {1, 1}, fragments[position], manifest.fragmentBytes(),
        FragmentLabel{manifest, position, isSealed ? 4U : 0U}.encode(), damaged);
  }
  void addManifest() { add(kRescued, kTag, {}, manifest.length, manifest.encode(), {}); }
  void addReplica(BlockVersion at, const Contents& bytes, const UnitSet& damaged = {}) {
    add(kRescued, at, {bytes.data(), bytes.size()}, bytes.size(), "", damaged);
  }
  void expect(const Contents& bytes, FoundBlock::Doubt doubt) {
    auto found = blocks_.read(kRescued, kBlockBytes);
    EXPECT_TRUE(found.bytes == bytes);
    EXPECT_EQ(found.doubt, doubt);
  }
  FoundBlocks& blocks() { return blocks_; }

  Contents contents;
  Manifest manifest;
  std::vector<FragmentData> fragments;

 private:
  void add(BlockId key, BlockVersion at, Bytes data, uint32_t length, const std::string& label,
           const UnitSet& damaged) {
    auto& machine = sim_.machine(std::to_string(processes_.size()));
    machine.disk.setCapacity(1U << 29);
    auto& env = processes_.emplace_back(machine.process("/store"))->env;
    writeIdentity(env, {{1, processes_.size()}, {3, 4}}).wait(sim_.scope);
    {
      auto store = openBlockStore(env).wait(sim_.scope);
      auto install = kj::mv(*store->install(key, length, {.label = label}).wait(sim_.scope));
      if (data.size() != 0) {
        auto sums = unitSums(0, data);
        for (auto unit : unitsIn(damaged)) sums[unit] = kLostSum;
        ASSERT_EQ(install->write(0, data, sums).wait(sim_.scope), Errno::OK);
      }
      ASSERT_EQ(install->finish(at, true, length, {}).wait(sim_.scope), Errno::OK);
      install = nullptr;
      store->close().wait(sim_.scope);
    }
    blocks_.add(env);
  }

  SimWorld sim_{1};
  std::vector<kj::Own<SimProcess>> processes_;
  FoundBlocks blocks_{sim_.scope};
};

TEST(ColdRescue, ReturnsExactlyTheChunksThatCanBeDecoded) {
  for (uint32_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    ErasureCode code{static_cast<uint8_t>(1 + seed % 8), static_cast<uint8_t>(1 + seed % 3)};
    StoppedStores stores(code, 1 + random() % 400'000);
    size_t chunk = stores.manifest.chunkBytes(), size = stores.manifest.fragmentBytes();
    std::vector<Positions> intact(size / chunk);
    stores.addManifest();
    for (uint8_t position = 0; position < code.width(); ++position) {
      if (random() % 6 == 0) continue;
      UnitSet damaged;
      for (size_t row = 0; row < intact.size(); ++row) {
        auto fate = random() % 16;
        if (fate == 0) damaged.set(row * chunk / kUnitBytes);
        // The store's own checksums do not show this one.
        if (fate == 1) stores.fragments[position][row * chunk + position] ^= 1;
        intact[row][position] = fate > 1;
      }
      stores.addFragment(position, false, damaged);
    }
    auto expected = stores.contents;
    for (size_t at = 0; at < expected.size(); ++at) {
      auto row = intact[at % size / chunk];
      if (!row[at / size] && row.count() < code.data) expected[at] = 0;
    }
    stores.expect(expected,
                  expected == stores.contents ? FoundBlock::NONE : FoundBlock::UNDECODABLE);
  }
}

TEST(ColdRescue, FragmentsAloneSufficeAndSealsProveThemCurrent) {
  StoppedStores stores;
  stores.addFragment(1, false);
  stores.addFragment(2);
  stores.expect(stores.contents, FoundBlock::MAY_BE_OLDER);
  stores.addFragment(0);
  stores.expect(stores.contents, FoundBlock::NONE);
  EXPECT_EQ(stores.blocks().newest(kRescued).at.epoch, kTag.epoch);
  EXPECT_EQ(stores.blocks().after(BlockId()).orDefault(BlockId()), kRescued);
  EXPECT_TRUE(stores.blocks().after(kRescued) == nullptr);
}

TEST(ColdRescue, AReplicaWinsFromTheTagOn) {
  StoppedStores stores;
  stores.addFragment(0);
  stores.addFragment(2);
  Contents other(stores.contents.size(), 'x');
  stores.addReplica({3, 5}, other);
  stores.expect(stores.contents, FoundBlock::NONE);
  stores.addReplica(kTag, other, unitRange(0, 1));
  auto mixed = other;
  std::copy_n(stores.contents.begin(), kUnitBytes, mixed.begin());
  stores.expect(mixed, FoundBlock::MAY_BE_OLDER);
  stores.addReplica(kTag, other);
  stores.expect(other, FoundBlock::NONE);
}

TEST(ColdRescue, TheReplicaBeforeTheTagCompletesTooFewFragments) {
  StoppedStores stores;
  stores.addManifest();
  stores.addFragment(0);
  stores.addReplica(kBefore, stores.contents, unitRange(0, 2));
  stores.expect(stores.contents, FoundBlock::NONE);
}

TEST(ColdRescue, ManifestsAreNotMixedAndHolesNeedNoFragment) {
  StoppedStores stores;
  stores.addFragment(1);
  stores.addFragment(2);
  std::fill(stores.contents.begin() + stores.manifest.fragmentBytes(), stores.contents.end(), 0);
  stores.manifest.filled = unitsTouchedBy({0, stores.manifest.fragmentBytes()});
  stores.manifest.tag = {4, 10};
  stores.encode();
  stores.addFragment(0);
  stores.expect(stores.contents, FoundBlock::MAY_BE_OLDER);
}

}  // namespace
}  // namespace dfs
