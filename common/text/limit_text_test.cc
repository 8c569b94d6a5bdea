#include "common/text/limit_text.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(LimitText, ReadsRatesAsTyped) {
  EXPECT_EQ(parseOperationRate("050"), 50);
  EXPECT_EQ(parseOperationRate("1.5K/s"), 1500);
  EXPECT_EQ(parseByteRate("20 MiB/s"), 20 << 20);
  EXPECT_EQ(parseByteRate("None"), 0);
  for (auto* bad : {"", "0", "-1", "1.5", "k", "5MiB", "99999999999999999999"})
    EXPECT_FALSE(parseOperationRate(bad)) << bad;
  for (auto* bad : {"", "0", "20", "20Mbit", "7E"}) EXPECT_FALSE(parseByteRate(bad)) << bad;
}

}  // namespace
}  // namespace dfs
