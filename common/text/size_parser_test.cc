#include "common/text/size_parser.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(SizeParser, ReadsUnitsAndFractionsExactly) {
  for (auto text : {"10G", "10 GiB", "10gi", " 10240 m ", "10737418240", "10737418240B"})
    EXPECT_EQ(*parseSize(text), 10ULL << 30) << text;
  for (auto text : {"10G\r", "10\u00a0GiB", "\t10\u202fG\r\n"})
    EXPECT_EQ(*parseSize(text), 10ULL << 30) << text;
  EXPECT_EQ(*parseSize("1.5t"), 3ULL << 39);
  EXPECT_EQ(*parseSize(".5K"), 512U);
  EXPECT_EQ(*parseSize("4.35MB"), 4'350'000U);
  EXPECT_EQ(*parseSize("7.99999999999999999999999E"), uint64_t{INT64_MAX});
}

TEST(SizeParser, RefusesWhatIsNoSize) {
  for (auto text :
       {"", "G", ".G", "-1", "nan", "inf", "1e3", "0x10", "1,5G", "1..5G", "1.5", "1 0"})
    EXPECT_EQ(parseSize(text).err(), Errno::INVAL) << text;
  for (auto text : {"8E", "9223372036854775808", "9999999999999999999999999999999999999999T"})
    EXPECT_EQ(parseSize(text).err(), Errno::RANGE) << text;
}

}  // namespace
}  // namespace dfs
