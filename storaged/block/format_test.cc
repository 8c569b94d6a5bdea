#include "storaged/block/format.h"

#include "storaged/block/intent.h"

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
  r.layout.slots[0x0102030405060708] = unitRange(0, 3);
  r.exact = false;
  r.at = {0x11, 0x22};
  r.length = 0x3000;
  r.committed = true;
  r.request = {0x33, 0x44};
  return r;
}

TEST(Format, ARecordWithALabelHasTheseBytes) {
  auto record = sample();
  record.exact = true;
  record.label = "abc";
  EXPECT_EQ(hex(encode(record)),
            "0100000000000000"
            "11000000000000002200000000000000"
            "33000000000000004400000000000000"
            "0030000003050300616263"
            "08070605040302010100000300");
  EXPECT_EQ(decodeRecord(bytesOf(encode(record))).label, "abc");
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
  EXPECT_EQ(back.layout, sample().layout);
  EXPECT_EQ(back.at, sample().at);
  EXPECT_EQ(back.request, sample().request);
  EXPECT_TRUE(back.committed);
  EXPECT_FALSE(back.doubtful);
}

TEST(Format, TheIndexNamesItsVersionAndANewerOneIsRefused) {
  auto bytes = Encoder().put(uint64_t{1}).put(uint64_t{2}).put(kSingleSlotFormat).finish();
  EXPECT_EQ(hex(bytes),
            "0100000000000000"
            "0200000000000000"
            "0300000000000000");
  EXPECT_EQ(decodeMeta(bytesOf(bytes)).sequence, 2u);
  bytes[16] = 6;
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { decodeMeta(bytesOf(bytes)); })) {
    std::string why = e->getDescription().cStr();
    EXPECT_NE(why.find("version 6"), std::string::npos) << why;
    EXPECT_NE(why.find("up to 5"), std::string::npos) << why;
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

BlockRecord sharingSample() {
  auto r = sample();
  r.exact = r.shared = true;
  r.layout.slots = {{7, unitRange(0, 1) | unitRange(2, 3)}, {9, unitRange(1, 2)}};
  return r;
}

TEST(Format, ARecordWithALayoutHasTheseBytes) {
  auto r = sharingSample();
  EXPECT_EQ(hex(encode(r)),
            "0200000000000000"
            "1100000000000000220000000000000033000000000000004400000000000000"
            "00300000020d0000"
            "0700000000000000020000010002000300"
            "09000000000000000101000200");
  for (uint32_t unit = 4; unit < kUnitsPerBlock; unit += 2) r.layout.slots[9].set(unit);
  EXPECT_EQ(hex(encode(r).substr(73)), "ff52" + std::string(254, '5'));
  EXPECT_EQ(decodeRecord(bytesOf(encode(r))).layout, r.layout);
}

TEST(Format, ARecordOfFormat5EndsWithItsSums) {
  BlockRecord record;
  record.length = 3 * kUnitBytes;
  record.layout.slots[1] = unitRange(0, 3);
  auto head = encode(record).size();
  record.sums = SumsEntry{7, unitRange(0, 1), unitRange(1, 3), {}, {9}};
  EXPECT_EQ(hex(encode(record).substr(head)),
            "0700000000000000"
            "0100000100"
            "0101000300"
            "00"
            "0900000000000000");
  EXPECT_EQ(decodeRecord(bytesOf(encode(record))).sums->inlined, record.sums->inlined);
  record.sums = SumsEntry{7, unitRange(0, 65), {}, {}, {}, 5, 6};
  EXPECT_EQ(hex(encode(record).substr(head)),
            "0700000000000000"
            "0100004100"
            "00"
            "00"
            "0500000000000000"
            "0600000000000000");
  EXPECT_EQ(decodeRecord(bytesOf(encode(record))).sums->checksum, 6U);
  EXPECT_EQ(hex(encode(SpaceState{true, 2, {{3, BlockId(4)}}})),
            "0102"
            "0300000000000000"
            "0400000000000000");
}

TEST(Format, CountsAndTheMetaRecordHaveTheseBytes) {
  EXPECT_EQ(hex(encode(UnitCounts{{3, 2}, {kUnitsPerBlock, 0}})), "030002000000000400000000");
  auto bytes = encode(Meta{1, 2, 4, 5, 6, BlockId(7), {8}});
  EXPECT_EQ(hex(bytes),
            "0100000000000000020000000000000004000000000000000500000000000000"
            "0600000000000000070000000000000001000000000000000800000000000000");
  EXPECT_EQ(encode(decodeMeta(bytesOf(bytes))), bytes);
}

TEST(Format, AnIntentHasTheseBytesAndComesBack) {
  Intent intent;
  intent.sequence = 5;
  intent.synced = 3;
  intent.block = BlockId(ChainId(1), 2);
  intent.record = sharingSample();
  intent.sources = {BlockId(6)};
  intent.changed = unitRange(1, 3);
  intent.written = unitRange(1, 2);
  intent.sums = {0xaa, 0xbb};
  intent.units[{7, 2}] = "contents";
  auto body = encode(intent);
  EXPECT_EQ(hex(body), "05000000000000000300000000000000010200000000010000" +
                           hex(encode(intent.record)) +
                           "010000000600000000000000"
                           "0001010003000101000200"
                           "aa00000000000000bb00000000000000"
                           "070000000000000002000800636f6e74656e7473");
  EXPECT_EQ(encode(decodeIntent(bytesOf(body))), body);
  EXPECT_EQ(hex(frame("body", logKey(1, 2))), "9dc7000e04000000b39ad301389bfe4d626f647900000000");
}

TEST(Format, ASyncRecordIsACommitThatMatchesNoVersion) {
  Intent intent;
  intent.sequence = 5;
  intent.synced = 3;
  intent.kind = Intent::Kind::SYNC;
  intent.block = BlockId(6);
  intent.covered = 4;
  auto body = encode(intent);
  EXPECT_EQ(hex(body),
            "05000000000000000300000000000000030600000000000000ffffffffffffffff0400000000000000");
  EXPECT_EQ(decodeIntent(bytesOf(body)).kind, Intent::Kind::SYNC);
  EXPECT_EQ(encode(decodeIntent(bytesOf(body))), body);
}

TEST(Format, RollbacksHaveTheseBytesAndComeBack) {
  auto bytes = encode(Rollbacks{7, {{BlockId(6), {2, 3}}}});
  EXPECT_EQ(hex(bytes), "0700000000000000060000000000000002000000000000000300000000000000");
  EXPECT_EQ(encode(decodeRollbacks(bytesOf(bytes))), bytes);
}

TEST(Format, NoDamageAndNoOtherLogPassesForARecord) {
  auto key = logKey(1, 1);
  auto bytes = frame("contents", key);
  EXPECT_TRUE(unframe(bytesOf(bytes), key) != nullptr);
  EXPECT_TRUE(unframe(bytesOf(bytes), logKey(1, 2)) == nullptr) << "what an older log has left";
  EXPECT_TRUE(unframe(bytesOf(bytes), logKey(2, 1)) == nullptr) << "file data";
  for (size_t i = 0; i < bytes.size(); ++i) {
    auto bad = bytes;
    bad[i] = static_cast<char>(bad[i] ^ 0x10);
    EXPECT_TRUE(unframe(bytesOf(bad), key) == nullptr) << i;
    EXPECT_TRUE(unframe(bytesOf(bytes.substr(0, i)), key) == nullptr) << i;
  }
}

}  // namespace
}  // namespace dfs::block
