// Method: assess() on holdings that are written as text; listStripe() against real stores.

#include "storaged/cold/holdings.h"

#include "tests/support/storaged/cold_fixture.h"

namespace dfs::cold_test {
namespace {

constexpr uint64_t kCurrentManifest = 77;

Holdings parseHoldings(std::initializer_list<std::string_view> members) {
  // Each is a position and any of these letters. c: it has the current fragment; o: another one;
  // s: sealed; b: bad; f: full; t: stale; ?: silent; <: a source.
  Holdings holdings;
  for (auto text : members) {
    auto has = [text](char letter) { return text.find(letter) != std::string_view::npos; };
    StripeMember member{NodeId(holdings.size() + 1), static_cast<uint8_t>(text[0] - '0'), has('t')};
    auto& one = holdings.emplace_back(Holding{member, !has('<'), !has('?'), has('f')});
    FragmentRef ref{kBlock, kCode, member.position, has('c') ? kCurrentManifest : 1};
    if (has('c') || has('o')) one.fragment = {ref, kTag, has('s') ? kSealed : kUnsealed, has('b')};
  }
  return holdings;
}

std::string describeFindings(const Findings& found) {
  std::string text;
  auto add = [&](bool holds, const std::string& word) {
    if (holds) text += (text.empty() ? "" : " ") + word;
  };
  auto addPositions = [&](Positions set, std::string word) {
    for (size_t i = 0; i < set.size(); ++i) word += set[i] ? std::to_string(i) : "";
    add(set.any(), word);
  };
  add(!found.isInUse, "unused");
  addPositions(found.incomplete, "incomplete:");
  addPositions(found.degraded, "degraded:");
  add(found.hasLeftovers, "leftovers");
  add(found.mayHaveOldSeals, "old-seals");
  add(found.mayLackManifests, "lacks-manifests");
  add(found.needsWork, "work");
  add(found.needsReading, "reading");
  add(found.hasFailed, "failed");
  return text;
}

std::string assessCold(std::initializer_list<std::string_view> members, uint64_t epoch = 10) {
  return describeFindings(assess(kCode, parseHoldings(members), kCurrentManifest, epoch));
}

std::string assessReplicated(std::initializer_list<std::string_view> members) {
  return describeFindings(assess(kCode, parseHoldings(members), std::nullopt, 10));
}

TEST(Assessment, APositionIsCompleteIfItsTargetHasAGoodFragmentSealedSinceTheLastRestore) {
  EXPECT_EQ(assessCold({"0cs", "1cs", "2cst"}), "");
  EXPECT_EQ(assessCold({"0cs", "1c", "2cs"}), "incomplete:1 work");
  EXPECT_EQ(assessCold({"0cs", "1cs", "2cs"}, firstAfter(1, kVersionBits)), "incomplete:012 work");
  EXPECT_EQ(assessCold({"0csb", "1cs", "2cs"}), "incomplete:0 degraded:0 work reading");
  EXPECT_EQ(assessCold({"0cs", "1cs", "2"}), "incomplete:2 degraded:2 work reading");
  EXPECT_EQ(assessCold({"0cs", "1cs", "2os"}), "incomplete:2 degraded:2 leftovers work reading");
}

TEST(Assessment, NothingIsReadForAPositionThatCannotTakeAFragment) {
  EXPECT_EQ(assessCold({"0cs", "1cs", "2?"}), "incomplete:2 degraded:2");
  EXPECT_EQ(assessCold({"0cs", "1cs", "2f"}), "incomplete:2 degraded:2");
  EXPECT_EQ(assessCold({"0cs", "1cs"}), "incomplete:2 degraded:2");
}

TEST(Assessment, WithTooFewFragmentsItReadsOnlyToCopyOrToLearnWhatIsLost) {
  EXPECT_EQ(assessCold({"0cs", "1?", "2"}), "incomplete:12 degraded:12");
  EXPECT_EQ(assessCold({"0cs", "1f", "2f"}), "incomplete:12 degraded:12 work reading");
  EXPECT_EQ(assessCold({"0cs<", "0", "1?", "2f"}), "incomplete:012 degraded:12 work reading");
  EXPECT_EQ(assessCold({"0csb", "1csb", "2?"}), "incomplete:012 degraded:012 work reading");
}

TEST(Assessment, ASourceProtectsItsPositionButDoesNotCompleteIt) {
  EXPECT_EQ(assessCold({"0cs<", "0?", "1cs", "2cs"}), "incomplete:0");
  EXPECT_EQ(assessCold({"0cs<", "0", "1cs", "2cs"}), "incomplete:0 work reading");
  EXPECT_EQ(assessCold({"0cs<", "0cs", "1cs", "2cs"}), "work");
  EXPECT_EQ(assessCold({"0<", "0cs", "1cs", "2cs"}), "");
  EXPECT_EQ(assessCold({"0?<", "0cs", "1cs", "2cs"}), "");
}

TEST(Assessment, WithoutAManifestEveryFragmentIsALeftover) {
  EXPECT_EQ(assessReplicated({"0", "1", "2"}), "unused");
  EXPECT_EQ(assessReplicated({"0cs", "1", "2"}), "leftovers work");
  EXPECT_EQ(assessReplicated({"0o<", "0", "1", "2"}), "leftovers work");
}

TEST(Assessment, Z9OnlyASealedLeftoverAtAStaleTargetIsAnOldSeal) {
  EXPECT_EQ(assessReplicated({"0ost", "1", "2"}), "leftovers old-seals work");
  EXPECT_EQ(assessReplicated({"0ot", "1os", "2ost<", "2"}), "leftovers work");
}

TEST(Assessment, Z9KSilentPositionsMayHideAManifest) {
  EXPECT_EQ(assessReplicated({"0?<", "0?", "1", "2"}), "unused incomplete:0");
  EXPECT_EQ(assessReplicated({"0?<", "0", "1?", "2"}), "unused incomplete:1 lacks-manifests");
}

TEST(Assessment, FindingsAddUp) {
  Findings sum{.incomplete = positions({0}), .degraded = positions({1})};
  sum.add({positions({2}), positions({2}), true, true, true, true, true, true, true});
  sum.add({});
  EXPECT_EQ(describeFindings(sum),
            "incomplete:02 degraded:12 leftovers old-seals lacks-manifests work reading failed");
}

class StripeListingTest : public ColdFixture {
 protected:
  StripeListingTest() { addStripe(kCode); }
  StripeListing list(IdRange range = idsOf(kChain)) {
    return wait(listStripe(head().client, stripe(), chain.epoch, range, setbacks));
  }
  static Encoding nth(uint64_t sequence) {
    return Encoding(kTag, kCode, BlockId(kChain, sequence), 1);
  }

  Setbacks setbacks;
};

TEST_F(StripeListingTest, MembersThatFailAreMarkedAndNotAskedAgain) {
  putFragments(cold, kSealed);
  addTarget(6, 0);
  refuse(4, Call::LIST, Errno::IO);
  setbacks.full = {NodeId(5)};
  for (const auto& asked : {Nodes{3, 4, 5, 6}, Nodes{3, 5, 6}}) {
    auto held = list().of(kBlock);
    EXPECT_EQ(takeCalls(Call::LIST), asked);
    EXPECT_TRUE(!held.at(0).isTarget && held[0].hasGood(cold.manifest.id()));
    EXPECT_TRUE(!held.at(1).hasAnswered && !held[1].fragment);
    EXPECT_TRUE(held.at(2).isFull && held[2].fragment->sealedIn == kSealed);
    EXPECT_TRUE(held.at(3).wants(cold.manifest.id()));
    EXPECT_EQ(silentPositions(held), positions({1}));
    answerAll();
  }
}

TEST_F(StripeListingTest, AListingEndsWhereTheShortestPageDoes) {
  // Beyond that, a fragment that was not listed would be taken for a missing one.
  for (uint64_t sequence = 1; sequence <= 1025; ++sequence)
    putFragment(nth(sequence), 4, 1, kSealed);
  for (uint64_t sequence : {1024, 1025}) putFragment(nth(sequence), 3, 0, kSealed);
  auto first = list();
  EXPECT_EQ(first.upTo, BlockId(kChain, 1024));
  EXPECT_EQ(first.blocks.size(), 1024U);
  auto rest = list({first.upTo, idsOf(kChain).upTo});
  EXPECT_EQ(rest.upTo, idsOf(kChain).upTo);
  EXPECT_EQ(rest.blocks.size(), 1U);
  for (const auto& held : {first.of(first.upTo), rest.of(BlockId(kChain, 1025))})
    EXPECT_TRUE(held[0].fragment && held[1].fragment && !held[2].fragment);
}

}  // namespace
}  // namespace dfs::cold_test
