#include "storaged/block/format.h"

#include "common/base/checksum.h"

#include <gtest/gtest.h>
#include <kj/debug.h>

#include <cstdio>

namespace dfs::block {
namespace {

std::string hex(const std::string& bytes) {
  std::string text;
  for (unsigned char c : bytes) {
    char two[3];
    std::snprintf(two, sizeof two, "%02x", c);
    text += two;
  }
  return text;
}

BlockRecord sample() {
  BlockRecord r;
  r.slot = 0x0102030405060708;
  r.at = {0x11, 0x22};
  r.length = 0x3000;
  r.committed = true;
  r.request = {0x33, 0x44};
  return r;
}

TEST(Format, ARecordHasTheseBytes) {
  EXPECT_EQ(hex(encode(sample())),
            "0807060504030201"
            "1100000000000000"
            "2200000000000000"
            "3300000000000000"
            "4400000000000000"
            "00300000"
            "01010000");
  auto back = decodeRecord(bytesOf(encode(sample())));
  EXPECT_EQ(back.slot, sample().slot);
  EXPECT_EQ(back.at, sample().at);
  EXPECT_EQ(back.request, sample().request);
  EXPECT_TRUE(back.committed);
  EXPECT_FALSE(back.doubtful);
}

TEST(Format, TheIndexNamesItsVersionAndANewerOneIsRefused) {
  auto bytes = encode(Meta{1, 2});
  EXPECT_EQ(hex(bytes),
            "0100000000000000"
            "0200000000000000"
            "0300000000000000");
  EXPECT_EQ(decodeMeta(bytesOf(bytes)).sequence, 2u);
  bytes[16] = 4;
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { decodeMeta(bytesOf(bytes)); })) {
    std::string why = e->getDescription().cStr();
    EXPECT_NE(why.find("version 4"), std::string::npos) << why;
    EXPECT_NE(why.find("up to 3"), std::string::npos) << why;
  } else {
    ADD_FAILURE() << "it was read";
  }
}

TEST(Format, ASurveyHasTheseBytesAndComesBack) {
  Survey survey;
  survey.blocks = 3;
  survey.ends = {1, 2, 3, 4, 5};
  survey.uncertain = {BlockId(7), BlockId(8)};
  auto bytes = encode(survey);
  EXPECT_EQ(hex(bytes),
            "0300000000000000"
            "0500000000000000"
            "01000000000000000200000000000000030000000000000004000000000000000500000000000000"
            "07000000000000000800000000000000");
  auto back = decodeSurvey(bytesOf(bytes));
  EXPECT_EQ(back.blocks, survey.blocks);
  EXPECT_EQ(back.ends, survey.ends);
  EXPECT_EQ(back.uncertain, survey.uncertain);
}

TEST(Format, KeysSortLikeTheirNumbers) {
  EXPECT_LT(recordKey(BlockId(0xff)), recordKey(BlockId(0x100)));
  EXPECT_LT(sumKey(BlockId(7), 63), sumKey(BlockId(8), 0));
  EXPECT_EQ(blockOfKey(bytesOf(sumKey(BlockId(7), 63))), BlockId(7));
}

TEST(Format, AnIntentHasTheseBytesAndComesBack) {
  Intent intent;
  intent.sequence = 5;
  intent.dataSynced = 3;
  intent.logSynced = 4;
  intent.kind = IntentKind::WRITE;
  intent.block = BlockId(ChainId(1), 2);
  intent.record = sample();
  intent.firstUnit = 6;
  intent.clearFirst = 9;
  intent.sums = {0xaa, 0xbb};
  auto bytes = encode(intent, 77);
  ASSERT_EQ(bytes.size(), kIntentHeadBytes + 16);
  EXPECT_EQ(hex(bytes.substr(0, 8)), "4446534980000000");
  EXPECT_EQ(hex(bytes.substr(16)),
            "050000000000000003000000000000000400000000000000"
            "0200000000010000" +
                hex(encode(sample())) +
                "01000000060000000900000002000000"
                "00000000000000000000000000000000"
                "aa00000000000000bb00000000000000");
  size_t used = 0;
  auto back = KJ_ASSERT_NONNULL(decodeIntent(bytesOf(bytes), 77, used));
  EXPECT_EQ(used, bytes.size());
  EXPECT_EQ(back.sums, intent.sums);
  EXPECT_EQ(back.block, intent.block);
  EXPECT_EQ(back.clearFirst, 9u);
}

TEST(Format, WhatASyncKeepsInTheLogHasTheseBytes) {
  Intent kept;
  kept.sequence = 5;
  kept.settled = 9;
  kept.kind = IntentKind::BYTES;
  kept.block = BlockId(ChainId(1), 2);
  kept.firstUnit = 6;
  kept.sums = {0xaa};
  kept.bytes = "contents";
  auto bytes = encode(kept, 77);
  EXPECT_EQ(hex(bytes.substr(kIntentHeadBytes - 32)),
            "06000000060000000004000001000000"
            "09000000000000000000000000000000"
            "aa00000000000000"
            "636f6e74656e7473");
  size_t used = 0;
  auto back = KJ_ASSERT_NONNULL(decodeIntent(bytesOf(bytes), 77, used));
  EXPECT_EQ(used, bytes.size());
  EXPECT_EQ(back.bytes, kept.bytes);
  EXPECT_EQ(back.settled, 9u);
  EXPECT_TRUE(holdsIntentMagic(bytesOf(bytes)));
  EXPECT_FALSE(holdsIntentMagic(bytesOf(bytes.substr(1))));
}

TEST(Format, NoDamageAndNoOtherLogPassesForAnIntent) {
  Intent intent;
  intent.kind = IntentKind::COMMIT;
  intent.sequence = 1;
  auto bytes = encode(intent, 1);
  size_t used = 0;
  EXPECT_EQ(bytes.size(), kIntentHeadBytes);
  EXPECT_TRUE(decodeIntent(bytesOf(bytes), 1, used) != nullptr)
      << "one without sums is the shortest";
  EXPECT_TRUE(decodeIntent(bytesOf(bytes), 2, used) == nullptr) << "what an older log has left";
  for (size_t i = 0; i < bytes.size(); ++i) {
    auto bad = bytes;
    bad[i] = static_cast<char>(bad[i] ^ 0x10);
    EXPECT_TRUE(decodeIntent(bytesOf(bad), 1, used) == nullptr) << i;
    EXPECT_TRUE(decodeIntent(bytesOf(bytes.substr(0, i)), 1, used) == nullptr) << i;
  }
}

TEST(Format, ALargeIntentIsBounded) {
  Intent intent;
  intent.kind = IntentKind::INSTALL;
  intent.sums.assign(kUnitsPerBlock, 1);
  size_t used = 0;
  EXPECT_TRUE(decodeIntent(bytesOf(encode(intent, 1)), 1, used) != nullptr);
}

}  // namespace
}  // namespace dfs::block
