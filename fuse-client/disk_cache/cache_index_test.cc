#include "fuse-client/disk_cache/cache_index.h"

#include "common/base/limits.h"
#include "tests/sim/world/sim_random.h"

#include <gtest/gtest.h>

#include <array>

namespace dfs::disk_cache {
namespace {

TEST(CacheIndex, LocatesEachUnitWhereItWasLastInserted) {
  // Method: random inserts, removals and lookups, against a table of units.
  struct Place {
    std::string file;
    uint32_t position = 0, bytes = 0;
    bool operator==(const Place&) const = default;
  };
  using Units = std::map<std::pair<BlockId, uint32_t>, Place>;
  auto put = [](Units& units, BlockRange range, const std::string& file, uint32_t position) {
    for (uint32_t at = 0; at < range.bytes; at += kUnitBytes) {
      units[{range.block, range.offset + at}] = {file, position + at,
                                                 std::min(kUnitBytes, range.bytes - at)};
    }
  };
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SimRandom random(seed);
    CacheIndex index;
    Units model;
    auto* open = &index.add({0, 0, kSegmentBytesMax});
    for (uint64_t step = 1; step < 500; ++step) {
      BlockRange range{BlockId(random.between(1, 2)),
                       static_cast<uint32_t>(random.below(16) * kUnitBytes),
                       static_cast<uint32_t>(random.between(1, 5) * kUnitBytes -
                                             random.below(2) * random.below(kUnitBytes))};
      if (random.chance(5)) open = &index.add({step, 0, kSegmentBytesMax});
      if (auto& oldest = index.segments().front(); &oldest != open && random.chance(5)) {
        std::erase_if(model, [&](auto& unit) { return unit.second.file == oldest.file; });
        index.remove(oldest);
      }
      if (random.chance(50)) {
        index.insert(range, *open, open->end);
        put(model, range, open->file, std::exchange(open->end, open->end + range.bytes));
        continue;
      }
      Units expected, found;
      for (auto at = range.offset; at < range.end(); at += kUnitBytes) {
        if (!model.contains({range.block, at})) continue;
        auto& place = expected[{range.block, at}] = model.at({range.block, at});
        place.bytes = std::min(place.bytes, range.end() - at);
      }
      for (const auto& extent : index.locate(range, 0).extents) {
        put(found, {range.block, range.offset + extent.offset, extent.bytes}, extent.file,
            extent.position);
      }
      ASSERT_TRUE(found == expected) << "seed " << seed << ", step " << step;
    }
  }
}

TEST(SegmentFormat, ARecordCountsOnlyUndamagedAndInItsCluster) {
  const Uuid cluster{1, 2};
  std::array<kj::byte, kRecordBytes> stored{};
  auto bytes = kj::arrayPtr(stored.data(), stored.size());
  Record{{BlockId(0x0102), 0x3000, 5}, 0x40000, 7}.encode(cluster, bytes);
  const std::array<kj::byte, 24> golden{2, 1, 0, 0, 0, 0, 0, 0, 0, 0x30, 0, 0,
                                        5, 0, 0, 0, 0, 0, 4, 0, 7, 0,    0, 0};
  EXPECT_TRUE(std::equal(golden.begin(), golden.end(), stored.begin()));
  EXPECT_EQ(Record::decode(cluster, bytes).value().position, 0x40000U);
  EXPECT_FALSE(Record::decode({1, 3}, bytes));
  for (auto& byte : stored) {
    byte ^= 1;
    EXPECT_FALSE(Record::decode(cluster, bytes));
    byte ^= 1;
  }
}

TEST(SegmentFormat, OtherNamesAreNoSegments) {
  EXPECT_EQ(SegmentName::parse("3-99-2.seg").value().capacity, 2U << 20);
  for (const auto* name : {"", ".", "3-99-2", "3-99-0.seg", "3-99-65.seg", "03-99-2.seg",
                           "a-1-1.seg", "3-99-2.seg~", "99999999999999999999999-1-1.seg"})
    EXPECT_FALSE(SegmentName::parse(name)) << name;
}

}  // namespace
}  // namespace dfs::disk_cache
