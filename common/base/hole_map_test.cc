#include "common/base/hole_map.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(HoleMap, AnyNumberOfRunsSurvivesWithinTheBound) {
  UnitSet units;
  for (size_t runs = 0; runs < kUnitsPerBlock / 2; units.set(kUnitsPerBlock - 1 - 2 * runs++)) {
    HoleMap holes(units);
    ASSERT_EQ(holes.bytes().size(), std::min(4 * runs, HoleMap::kBytesMax));
    ASSERT_EQ(HoleMap::decode(holes.bytes()).units(), units);
  }
}

TEST(HoleMap, CountsTheOtherBytesAndAtLeastOneUnit) {
  HoleMap holes(unitRange(0, 3) | unitRange(5, 6));
  EXPECT_EQ(holes.allocated(10), 10U);
  EXPECT_EQ(holes.allocated(3 * kUnitBytes), kUnitBytes);
  EXPECT_EQ(holes.allocated(5 * kUnitBytes + 7), 2 * kUnitBytes);
  EXPECT_EQ(holes.allocated(6 * kUnitBytes + 7), 2 * kUnitBytes + 7);
  EXPECT_EQ(holes.allocated(kBlockBytes), kBlockBytes - 4 * kUnitBytes);
}

TEST(HoleMap, MalformedRunsAreNormalized) {
  const kj::byte bytes[] = {9, 0, 2, 0, 0, 1, 255, 255, 255, 255, 255, 255, 1};
  EXPECT_EQ(HoleMap::decode(kj::arrayPtr(bytes, sizeof bytes)),
            HoleMap(unitRange(256, kUnitsPerBlock)));
}

}  // namespace
}  // namespace dfs
