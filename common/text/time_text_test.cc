#include "common/text/time_text.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr int64_t kNoon = 1'769'860'800;  // 2026-01-31, UTC

TEST(Durations, AcceptWhatIsUnambiguous) {
  for (auto text : {"1H", "1 hour", "Hourly", "60 mins", "3600\r", "1\u00a0h", "30m 1800 s"})
    EXPECT_EQ(parseDuration(text), 3600U) << text;
  EXPECT_EQ(parseDuration("daily"), 86'400U);
  EXPECT_EQ(parseDuration("2 weeks"), 14 * 86'400U);
  for (auto text : {"", "h", "1M", "5ms", "1 month", "1h30", "1 0s", "-1h", "1.5h", "9999w"})
    EXPECT_EQ(parseDuration(text), std::nullopt) << text;
}

TEST(TimeText, EveryFormNamesTheSameMoment) {
  setenv("TZ", "EAST-2", 1);
  for (auto text : {"2026-01-31T12:00Z", "2026-01-31 14:00:00", "2026-01-31T13:00:00+01:00",
                    "2026-01-31T06:30-0530", "2026-01-31 13:00:00.000000000 +0100",
                    "2026-01-31T13:00 01:00", "@1769860800", "90m", "1h30m ago"}) {
    EXPECT_EQ(parseTimeOrAge(text, {kNoon + 5400, 0}), (Time{kNoon, 0})) << text;
  }
  EXPECT_EQ(parseTime("2026-01-31"), (Time{kNoon - 50'400, 0}));
  unsetenv("TZ");
}

TEST(TimeText, FractionsComeBackExactly) {
  EXPECT_EQ(exactTime({kNoon, 50'000'000}), "2026-01-31T12:00:00.05Z");
  for (uint32_t ns : {0, 1, 999'999'999})
    EXPECT_EQ(parseTime(exactTime({kNoon, ns})), (Time{kNoon, ns}));
}

TEST(TimeText, WhatIsNoTimeIsRefused) {
  for (auto text : {"", "@", "2026", "2026-02-30", "2026-00-10", "2026-1-31", "2026-01-31T24:00",
                    "2026-01-31T12:00:00.", "1969-01-01", "9999-01-01", "@99999999999999999999999",
                    "@-1", "2026-01-31T12:00Zx", "soon"}) {
    EXPECT_FALSE(parseTimeOrAge(text, {kNoon, 0})) << text;
  }
}

TEST(TimeText, AgesInWordsAreNoNamesOfSchedules) {
  Time now{kNoon, 0};
  EXPECT_EQ(parseAgeInWords("yesterday", now), (Time{kNoon - 86'400, 0}));
  EXPECT_EQ(parseAgeInWords("2w", now), (Time{kNoon - 14L * 86'400, 0}));
  EXPECT_EQ(parseAgeInWords("3 days", now), (Time{kNoon - 3L * 86'400, 0}));
  for (const auto* text : {"", "daily", "2026", "2nd-try"})
    EXPECT_FALSE(parseAgeInWords(text, now)) << text;
}

}  // namespace
}  // namespace dfs
