#include "storaged/coding/block_coder.h"

#include "tests/sim/world/world.h"

#include <gtest/gtest.h>
#include <kj/encoding.h>

#include <bit>

namespace dfs {
namespace {

Manifest manifestFor(ErasureCode code, uint32_t length) {
  auto units = unitRange(0, unitsUpTo(length));
  return {BlockId(ChainId(3), 9), code, {0x11, 0x22}, length, units, units};
}

kj::Array<kj::byte> randomBlock(SimRandom& random, size_t length) {
  auto block = kj::heapArray<kj::byte>(length);
  for (auto& byte : block) byte = random.next();
  return block;
}

uint8_t product(uint8_t a, uint8_t b) {  // modulo x^8 + x^4 + x^3 + x^2 + 1, without the library
  uint8_t sum = 0;
  for (; b != 0; b >>= 1, a = a << 1 ^ ((a & 0x80) != 0 ? 0x1d : 0)) sum ^= (b & 1) != 0 ? a : 0;
  return sum;
}

uint8_t inverse(uint8_t a) {
  uint8_t b = 1;
  while (product(a, b) != 1) ++b;
  return b;
}

std::vector<ErasureCode> allCodes() {
  std::vector<ErasureCode> codes;
  for (uint8_t data = 0; data < 16; ++data) {
    for (uint8_t parity = 0; parity < 16; ++parity) {
      if (ErasureCode{data, parity}.isValid()) codes.push_back({data, parity});
    }
  }
  return codes;
}

TEST(BlockCoder, ParityIsThatOfTheCauchyMatrix) {
  SimRandom random(1);
  for (auto code : allCodes()) {
    auto manifest = manifestFor(code, code.data * kUnitBytes);
    auto block = randomBlock(random, manifest.length);
    auto fragments = encodeBlock(manifest, block);
    for (auto row = code.data; row < code.width(); ++row) {
      std::vector<uint8_t> parity(kUnitBytes);
      for (uint8_t column = 0; column < code.data; ++column) {
        auto factor = code.data == 1 ? 1 : inverse(row ^ column);
        for (size_t i = 0; i < kUnitBytes; ++i)
          parity[i] ^= product(factor, block[column * kUnitBytes + i]);
      }
      EXPECT_TRUE(std::ranges::equal(parity, fragments[row])) << code.text();
    }
  }
}

TEST(BlockCoder, EverySetOfDataManyFragmentsGivesTheBlock) {
  SimRandom random(2);
  for (auto code : allCodes()) {
    auto manifest = manifestFor(code, random.between(1, 300'000));
    auto block = randomBlock(random, manifest.length);
    auto fragments = encodeBlock(manifest, block);
    for (uint32_t set = 0; set < 1U << code.width(); ++set) {
      if (std::popcount(set) != code.data) continue;
      FragmentPieces pieces;
      for (uint8_t i = 0; i < code.width(); ++i) {
        if ((set >> i & 1) != 0) pieces[i] = fragments[i];
      }
      for (uint32_t i = 0, at = 0; at < block.size(); ++i, at += manifest.fragmentBytes()) {
        auto decoded = decodePiece(code, pieces, i);
        ASSERT_TRUE(matchesChunks(manifest, i, 0, decoded));
        auto bytes = std::min(decoded.size(), block.size() - at);
        ASSERT_EQ(memcmp(decoded.begin(), &block[at], bytes), 0) << code.text() << " " << set;
      }
    }
  }
}

TEST(BlockCoder, SwappedAndOutdatedFragmentsDoNotPass) {
  SimRandom random(3);
  auto manifest = manifestFor({2, 2}, 100'000), earlier = manifest;
  auto block = randomBlock(random, manifest.length);
  auto old = encodeBlock(earlier, block);
  block[5] ^= 1;
  auto now = encodeBlock(manifest, block);
  EXPECT_NE(manifest.id(), earlier.id());
  for (const auto& pieces :
       {FragmentPieces{{2, now[3]}, {3, now[2]}}, FragmentPieces{{1, now[1]}, {2, old[2]}}})
    EXPECT_FALSE(matchesChunks(manifest, 0, 0, decodePiece(manifest.code, pieces, 0)));
}

TEST(BlockCoder, ChunksAndFragmentsHaveTheseSizes) {
  EXPECT_EQ(manifestFor({4, 2}, kBlockBytes).chunkBytes(), 65536U);
  EXPECT_EQ(manifestFor({4, 2}, kBlockBytes).fragmentBytes(), 1048576U);
  EXPECT_EQ(manifestFor({3, 1}, kBlockBytes).fragmentBytes(), 1441792U);
  EXPECT_EQ(manifestFor({4, 2}, 262145).chunkBytes(), 8192U);
  EXPECT_EQ(manifestFor({4, 2}, 262145).fragmentBytes(), 73728U);
}

TEST(BlockCoder, ALabelHasTheseBytes) {
  FragmentLabel label{manifestFor({2, 1}, 5000), 2, 0x33};
  label.manifest.filled.reset(0);
  label.manifest.chunkSums = {0xa1, 0xa2};
  label.manifest.fragmentSums = {0xb1, 0xb2, 0xb3};
  auto bytes = label.encode();
  EXPECT_STREQ(kj::encodeHex(labelToWire(bytes)).cStr(),
               "023300000000000000"
               "0109000000000300000201"
               "11000000000000002200000000000000"
               "8813000001010002000100000200"
               "a100000000000000a200000000000000"
               "b100000000000000b200000000000000b300000000000000");
  EXPECT_EQ(FragmentLabel::decode(bytes).value().encode(), bytes);
  EXPECT_FALSE(FragmentLabel::decode(bytes + "x"));
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(FragmentLabel::decode(bytes.substr(0, size)));
}

}  // namespace
}  // namespace dfs
