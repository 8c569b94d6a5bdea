// Method: the head reads from a 2+1 stripe on stores 3 to 5, unless a test has another.

#include "storaged/cold/stripe_reader.h"

#include "tests/support/storaged/cold_fixture.h"

namespace dfs::cold_test {
namespace {

class StripeReaderTest : public ColdFixture {
 protected:
  static constexpr BlockSpan kWhole{0, kLength}, kFirstUnit{0, kUnitBytes};

  StripeReaderTest() { addStripe(kCode); }

  Errno read(const Encoding& of, BlockSpan span = kWhole) {  // and verify
    auto beganMs = at(1).env.clock.bootMs();
    auto piece = wait(head().reader.read(of.manifest, span));
    tookMs = at(1).env.clock.bootMs() - beganMs;
    if (!piece.ok()) return piece.err();
    EXPECT_TRUE(asText(piece->data) == of.bytes.substr(span.offset, span.bytes))
        << span.bytes << " bytes at " << span.offset;
    EXPECT_TRUE(sumsMatch(span.offset, piece->data, piece->sums.asPtr()));
    return Errno::OK;
  }

  uint64_t tookMs = 0;  // the last read
};

TEST_F(StripeReaderTest, Z5AReadAsksOnlyTheDataFragmentsThatItTouchesSealedOrNot) {
  putFragments(cold, kUnsealed);
  EXPECT_EQ(read(cold, {10, 2 * kUnitBytes - 10}), Errno::OK);
  EXPECT_EQ(takeCalls(Call::READ), Nodes{3});
  EXPECT_EQ(read(cold, {2 * kUnitBytes, kReadBytesMax}), Errno::OK);
  EXPECT_EQ(takeCalls(Call::READ), Nodes{4});
  EXPECT_EQ(read(cold, {2 * kUnitBytes - 1, 2}), Errno::OK);
  EXPECT_EQ(takeCalls(Call::READ), (Nodes{3, 4}));
  EXPECT_EQ(wait(head().reader.read(cold.manifest, {kLength, 10}))->data.size(), 0U);
  EXPECT_EQ(takeCalls(Call::READ), Nodes());
  EXPECT_EQ(head().reader.decodedBytes(), 0U);
}

TEST_F(StripeReaderTest, Z5OnlyTheChunksThatAreNeededAreDecoded) {
  putFragments(cold, kSealed, {4, 5});
  EXPECT_EQ(read(cold, {kUnitBytes + 7, 100}), Errno::OK);
  EXPECT_EQ(head().reader.decodedBytes(), kUnitBytes);
}

TEST_F(StripeReaderTest, Z5AFragmentOfAnotherManifestCountsAsMissing) {
  const Encoding earlier({5, 1});
  putFragments(earlier, kSealed, {3});
  putFragments(cold, kSealed, {4, 5});
  EXPECT_EQ(read(cold), Errno::OK);
  EXPECT_EQ(read(earlier), Errno::CORRUPT);
}

TEST_F(StripeReaderTest, Z5TooFewFragmentsCostOnlyTheUnitsThatNoneHas) {
  putFragments(cold, kSealed);
  damageFragment(cold, 3, 1);
  damageFragment(cold, 5, 1);
  damageFragment(cold, 4, 0);
  EXPECT_EQ(read(cold), Errno::CORRUPT);
  EXPECT_EQ(read(cold, kFirstUnit), Errno::OK);
  EXPECT_EQ(read(cold, {2 * kUnitBytes, kLength}), Errno::OK);
  auto bytes = wait(head().reader.readUpTo(cold.manifest, kLength));
  EXPECT_EQ(bytes->lost, unitRange(1, 2));
  auto expected = cold.bytes;
  expected.replace(kUnitBytes, kUnitBytes, kUnitBytes, '\0');
  EXPECT_TRUE(asText(bytes->data) == expected);
}

TEST_F(StripeReaderTest, Z5HolesNeedNoFragment) {
  const Encoding sparse(std::string(kUnitBytes, '\0') + cold.bytes, kTag, kCode, kBlock);
  setOnline(3, false);
  EXPECT_EQ(read(sparse, kFirstUnit), Errno::OK);
  EXPECT_EQ(read(sparse, {0, kUnitBytes + 1}), Errno::AGAIN);
}

TEST_F(StripeReaderTest, Z5NothingIsLostWhileAStoreThatMightHelpDoesNotAnswer) {
  putFragments(cold, kSealed, {4});
  refuse(5, Call::READ, Errno::IO);
  EXPECT_EQ(read(cold), Errno::AGAIN);
  answerAll();
  setOnline(5, false);
  EXPECT_EQ(read(cold), Errno::AGAIN);
  EXPECT_EQ(wait(head().reader.readUpTo(cold.manifest, kLength)).err(), Errno::AGAIN);
  stripe().members.pop_back();
  publish();
  EXPECT_EQ(read(cold), Errno::CORRUPT);
}

TEST_F(StripeReaderTest, Z5NothingIsLostWhileTheStripeMayHaveChanged) {
  hold(Call::READ, {5});
  refuse(5, Call::READ, Errno::NO_BLOCK);
  auto running = begin(head().reader.read(cold.manifest, kFirstUnit));
  publish();
  resume(5);
  EXPECT_EQ(wait(kj::mv(running)).err(), Errno::AGAIN);

  answerAll();
  ++chain.epoch;
  ++view.version;
  at(3).keeper.install(viewFor(NodeId(3)));  // before the reader
  EXPECT_EQ(read(cold), Errno::AGAIN);
}

TEST_F(StripeReaderTest, Z5AfterARestoreAnyAbsentStoreMayHaveTheFragmentsOfOlderBlocks) {
  const Encoding recent(kTag, kCode, BlockId(kChain, firstAfter(1, kSequenceBits)));
  view.nodes[NodeId(9)].online = false;
  publish();
  EXPECT_EQ(read(cold), Errno::CORRUPT);
  restoreMetadata();
  EXPECT_EQ(read(cold), Errno::AGAIN);
  EXPECT_EQ(read(recent), Errno::CORRUPT);
  setOnline(9, true);
  EXPECT_EQ(read(cold), Errno::CORRUPT);
}

TEST_F(StripeReaderTest, Z5DecodedBytesAreVerifiedAgainstTheManifest) {
  auto wrong = cold;  // its parity is wrong, but matches the fragment's own checksum
  wrong.fragments[2][0] ^= 1;
  wrong.manifest.fragmentSums[2] = checksum(asBytes(wrong.fragments[2]));
  putFragments(wrong, kSealed, {4, 5});
  EXPECT_EQ(read(wrong, kFirstUnit), Errno::IO);
}

TEST_F(StripeReaderTest, Z5ASilentStoreDelaysOnlyTheFirstReadByASecond) {
  putFragments(cold, kSealed);
  hold(Call::READ, {3});
  EXPECT_EQ(read(cold), Errno::OK);
  EXPECT_TRUE(tookMs >= 1000 && tookMs < 1100) << tookMs;
  EXPECT_EQ(read(cold), Errno::OK);
  EXPECT_LT(tookMs, 100U);
  answerAll();
  world.pass(3000);
  takeCalls(Call::READ);
  EXPECT_EQ(read(cold), Errno::OK);
  EXPECT_EQ(takeCalls(Call::READ), (Nodes{3, 4}));
}

TEST_F(StripeReaderTest, Z5ALateStoreIsAwaitedIfNothingElseHelps) {
  putFragments(cold, kSealed, {3});
  hold(Call::READ, {3});
  EXPECT_EQ(read(cold, kFirstUnit), Errno::AGAIN);
  EXPECT_GE(tookMs, kForwardTryMs);
  auto running = begin(head().reader.read(cold.manifest, kFirstUnit));
  world.pass(5000);
  answerAll();
  EXPECT_TRUE(wait(kj::mv(running)).ok());
}

TEST_F(StripeReaderTest, Z8ASourceServesReadsUntilItsTargetIsFilled) {
  putFragments(cold, kSealed);
  addTarget(6, 0);
  EXPECT_EQ(read(cold, kFirstUnit), Errno::OK);
  EXPECT_EQ(takeCalls(Call::READ), (Nodes{3, 6}));
  putFragments(cold, kSealed, {6});
  EXPECT_EQ(read(cold, kFirstUnit), Errno::OK);
  EXPECT_EQ(takeCalls(Call::READ), Nodes{6});
  EXPECT_EQ(head().reader.decodedBytes(), 0U);
}

TEST_F(StripeReaderTest, OfPlainCopiesTheLocalOneIsPreferredAndAnyOtherWillDo) {
  const Encoding mirrored(kTag, {1, 2});
  chain.stripes = {{{1, 2}, {{NodeId(3), 0}, {NodeId(1), 1}, {NodeId(4), 2}}}};
  publish();
  putFragments(mirrored, kSealed);
  EXPECT_EQ(read(mirrored), Errno::OK);
  EXPECT_EQ(takeCalls(Call::READ), Nodes());
  damageFragment(mirrored, 1, 2);
  setOnline(3, false);
  EXPECT_EQ(read(mirrored), Errno::OK);
  EXPECT_EQ(takeCalls(Call::READ), Nodes{4});
}

TEST_F(StripeReaderTest, AWholeBlockIsDecodedInPiecesThatFitAMessage) {
  const Encoding large(kTag, kCode, kBlock, 2 * kReadBytesMax + 12'345);
  putFragments(large, kSealed, {3, 5});
  auto bytes = wait(head().reader.readUpTo(large.manifest, large.manifest.length));
  EXPECT_TRUE(bytes->lost.none() && asText(bytes->data) == large.bytes);
  EXPECT_EQ(read(large, {kReadBytesMax - 5, 100'000}), Errno::OK);
}

TEST_F(StripeReaderTest, Z5AUnitIsReadableIfItsOwnFragmentOrKOthersHaveIt) {
  // Up to 256 KiB a chunk is one unit. A fragment is a column of units, and each row a code word.
  constexpr ErasureCode kWide{3, 2};
  chain.stripes.clear();
  addStripe(kWide);
  for (uint64_t seed = 1; seed <= 20 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    SimRandom random(seed);
    uint32_t length = random.between(1, 12 * kUnitBytes);
    const Encoding of(kTag, kWide, BlockId(kChain, seed), length);
    uint32_t rows = (unitsUpTo(length) + kWide.data - 1) / kWide.data;
    std::vector<Positions> intact(rows);
    for (uint8_t position = 0; position < kWide.width(); ++position) {
      if (random.chance(25)) continue;
      putFragment(of, 3 + position, position, kSealed);
      for (uint32_t row = 0; row < rows; ++row) {
        bool isPadding = position < kWide.data && position * rows + row >= unitsUpTo(length);
        intact[row][position] = isPadding || random.chance(80);  // padding is stored as a hole
        if (!intact[row][position]) damageFragment(of, 3 + position, row);
      }
    }
    UnitSet lost;
    for (uint32_t unit = 0; unit < unitsUpTo(length); ++unit)
      lost[unit] = !intact[unit % rows][unit / rows] && intact[unit % rows].count() < kWide.data;
    EXPECT_EQ(wait(head().reader.readUpTo(of.manifest, length))->lost, lost);
    for (int i = 0; i < 3; ++i) {
      uint32_t offset = random.below(length), bytes = random.between(1, length - offset);
      bool isLost = (unitsTouchedBy({offset, bytes}) & lost).any();
      EXPECT_EQ(read(of, {offset, bytes}), isLost ? Errno::CORRUPT : Errno::OK);
    }
  }
}

}  // namespace
}  // namespace dfs::cold_test
