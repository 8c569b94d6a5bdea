#include "fuse-client/remote/load_meter.h"

#include <gtest/gtest.h>

#include <random>

namespace dfs {
namespace {

TEST(LoadMeter, ReportsEachCountOnceAndNotTooSoon) {
  LoadMeter meter(1000);
  meter.count(7, "find", {.operations = 2});
  meter.count(7, "dd", {.bytesWritten = 1 << 20});
  EXPECT_FALSE(meter.take(1000 + kLoadWindowMsMin - 1));
  meter.count(7, "find", {.operations = 1});

  auto report = meter.take(2000).value();
  EXPECT_EQ(report.ms, 1000U);
  ASSERT_EQ(report.programs.size(), 2U);
  EXPECT_EQ(report.programs[0].name, "dd");
  EXPECT_EQ(report.programs[1].counts.operations, 3U);
  EXPECT_TRUE(meter.take(3000).value().programs.empty());
}

TEST(LoadMeter, AUserCannotHideBehindManyProgramNames) {
  LoadMeter meter(0);
  for (uint32_t uid = 1; uid <= 100; ++uid) meter.count(uid, "make", {.operations = 10});
  for (int i = 0; i < 60; ++i) meter.count(500, std::to_string(i), {.operations = 1});
  auto report = meter.take(1000).value();
  uint64_t seen = 0;
  for (auto& row : report.programs) seen += row.uid == 500 ? row.counts.operations : 0;
  EXPECT_EQ(seen, 60U);
}

TEST(LoadMeter, RowsAddUpToWhatWasCountedAndBlameNobodyWrongly) {
  // Method: random counts, also of more users and programs than it keeps, against plain sums.
  for (uint32_t seed = 1; seed <= 30; ++seed) {
    std::mt19937 random(seed);
    uint32_t users = 1U << (seed % 12), programs = 1U << (seed % 9);
    LoadMeter meter(0);
    LoadCounts total;
    std::map<uint32_t, uint64_t> ofUser;
    for (int i = 0; i < 3000; ++i) {
      uint32_t uid = random() % users;
      LoadCounts counts{random() % 5, random() % 100'000, random() % 100'000};
      meter.count(uid, std::to_string(random() % programs), counts);
      total += counts;
      ofUser[uid] += counts.operations;
    }
    auto report = meter.take(1000).value();
    LoadCounts reported;
    for (auto& row : report.programs) {
      reported += row.counts;
      if (row.uid == kUnknownUid) continue;
      ASSERT_LE(row.counts.operations, ofUser[row.uid]) << seed;
      ofUser[row.uid] -= row.counts.operations;
    }
    EXPECT_LE(report.programs.size(), kLoadRowsMax) << seed;
    EXPECT_EQ(reported, total) << seed;
  }
}

}  // namespace
}  // namespace dfs
