// Method: StripeState by itself. The test supplies views, findings and the time.

#include "storaged/cold/stripe_state.h"

#include <gtest/gtest.h>

namespace dfs::cold_test {
namespace {

class StripeStateTest : public testing::Test {
 protected:
  static constexpr ErasureCode kTwoPlusOne{2, 1};
  static constexpr BlockId kFirst{ChainId(1), 1}, kSecond{ChainId(1), 2};

  StripeStateTest() {
    for (uint64_t node = 1; node <= 5; ++node) {
      view.nodes[NodeId(node)].online = true;
      view.nodes[NodeId(node)].incarnation = 1;
    }
    chain.stripes = {{kTwoPlusOne, {{NodeId(2), 0}, {NodeId(3), 1}, {NodeId(4), 2}}}};
    nextEpoch();
  }

  void nextEpoch() {
    ++chain.epoch;
    state.see(view, chain);
  }
  void pass(const Findings& found = {}, uint64_t tookMs = 0, uint64_t coldBlocks = 0) {
    state.beginPass(nowMs);
    nowMs += tookMs;
    state.note(found, nowMs);
    state.endPass(nowMs, tookMs, coldBlocks);
  }
  bool isDueIn(uint64_t ms) {
    return !state.isPassDue(nowMs + ms - 1) && state.isPassDue(nowMs + ms);
  }
  StripeReport report() { return state.report(kTwoPlusOne); }

  View view;
  ChainInfo chain{ChainId(1), 10, 1, {{NodeId(1), MemberState::SERVING, 1}}};
  StripeState state;
  uint64_t nowMs = 1000;
};

TEST_F(StripeStateTest, NothingIsClaimedBeforeAPassHasEnded) {
  EXPECT_TRUE(state.isPassDue(0));
  state.beginPass(nowMs);
  state.note({}, nowMs);
  EXPECT_EQ(report(), StripeReport{chain.epoch});
  state.endPass(nowMs, 0, 0);
  EXPECT_EQ(report(), (StripeReport{chain.epoch, {}, 0, true, 0b111, 0, true, true, true}));
}

TEST_F(StripeStateTest, AnyChangeOfAMemberVoidsTheReportAndCallsForAPass) {
  const std::function<void()> changes[] = {
      [&]() { view.nodes[NodeId(3)].online = false; },
      [&]() { view.nodes[NodeId(3)].online = true; },
      [&]() { ++view.nodes[NodeId(4)].incarnation; },
      [&]() { ++view.nodes[NodeId(1)].incarnation; },
      [&]() { chain.stripes[0].members[0].isStale = true; },
      [&]() { chain.stripes[0].isClosed = true; },
      [&]() { chain.members.push_back({NodeId(5)}); },
      [&]() { chain.epoch += firstAfter(1, kVersionBits); },
  };
  for (const auto& change : changes) {
    SCOPED_TRACE(&change - changes);
    pass();
    auto generation = state.generation();
    change();
    nextEpoch();
    EXPECT_EQ(report(), StripeReport{chain.epoch});
    EXPECT_TRUE(state.generation() > generation && state.isPassDue(nowMs));
  }
}

TEST_F(StripeStateTest, ANewEpochAloneOrAChangeElsewhereCostsNoPass) {
  pass();
  view.nodes[NodeId(5)].online = false;
  nextEpoch();
  EXPECT_TRUE(report().isChecked && report().epoch == chain.epoch);
  EXPECT_TRUE(isDueIn(StripeState::kPassPeriodMs));
}

TEST_F(StripeStateTest, BadNewsCountsAtOnceAndGoodNewsOnlyAfterAWholePass) {
  pass();
  state.note({.incomplete = 0b010, .degraded = 0b100, .isInUse = true}, nowMs);
  const StripeReport worse{chain.epoch, {}, 0, true, 0b101, 0b100, true, true, false};
  EXPECT_EQ(report(), worse);
  state.beginPass(nowMs);
  state.note({}, nowMs);
  EXPECT_EQ(report(), worse);
  state.endPass(nowMs, 0, 0);
  EXPECT_TRUE(report().complete == 0b111 && report().isEmpty);
}

TEST_F(StripeStateTest, ABlockOfUnknownStateWithdrawsEveryClaim) {
  pass(Findings::unknown());
  EXPECT_EQ(report(), (StripeReport{.epoch = chain.epoch, .isChecked = true}));
}

TEST_F(StripeStateTest, Z9NoPositionIsCompleteWhileManifestsAreBeingRecovered) {
  chain.stripes.push_back({.code = {1, 1}, .manifestsLostAt = chain.epoch});
  nextEpoch();
  pass();
  EXPECT_TRUE(report().hasManifests && report().complete.none());
}

TEST_F(StripeStateTest, FailedPassesBackOffUpToALimit) {
  for (uint64_t ms : {500, 1000, 2000, 4000, 8000, 16'000, 16'000}) {
    pass({.hasFailed = true});
    EXPECT_TRUE(isDueIn(ms)) << ms;
  }
  pass();
  EXPECT_TRUE(isDueIn(StripeState::kPassPeriodMs));
  state.note({.hasFailed = true}, nowMs);
  EXPECT_TRUE(isDueIn(500));
}

TEST_F(StripeStateTest, APassThatIsRequestedDuringAnotherFollowsAfterAGap) {
  state.beginPass(nowMs);
  state.requestPass();
  state.endPass(nowMs += 3000, 3000, 0);
  EXPECT_TRUE(isDueIn(3000));
}

TEST_F(StripeStateTest, TheEndOfTheLastColdBlockCallsForAPass) {
  pass({.isInUse = true}, 0, 1);
  state.noteColdBlocks(1);
  state.noteColdBlocks(-1);
  EXPECT_FALSE(state.isPassDue(nowMs));
  state.noteColdBlocks(-1);
  EXPECT_TRUE(state.isPassDue(nowMs));
}

TEST_F(StripeStateTest, Z9TheStripeIsNotCleanUntilEverySuspectHasBeenChecked) {
  pass();
  state.suspect(kFirst);
  state.suspect(kFirst);
  EXPECT_FALSE(report().isClean);
  EXPECT_EQ(state.takeSuspect(), kFirst);
  EXPECT_FALSE(report().isClean);
  EXPECT_EQ(state.takeSuspect(), std::nullopt);
  EXPECT_TRUE(report().isClean);
}

TEST_F(StripeStateTest, Z9SuspectsBeyondTheLimitAreLeftToAPass) {
  pass();
  for (uint64_t i = 0; i <= StripeState::kSuspectsMax; ++i) state.suspect(BlockId(chain.id, i));
  size_t taken = 0;
  while (state.takeSuspect()) ++taken;
  EXPECT_EQ(taken, StripeState::kSuspectsMax);
  EXPECT_FALSE(report().isClean);
  EXPECT_TRUE(state.isPassDue(nowMs));
}

TEST_F(StripeStateTest, Z9AStaleMemberThatWasReportedCleanIsUnsealedForTheRestOfTheEpoch) {
  const StripeMember stale{NodeId(2), 0, true}, incomplete{NodeId(3), 1, true};
  EXPECT_TRUE(state.mustUnseal({NodeId(4), 2}));
  pass({.mayHaveOldSeals = true});
  EXPECT_FALSE(report().isClean || state.mustUnseal(stale));
  pass({.incomplete = 0b010});
  EXPECT_FALSE(state.mustUnseal(stale));
  EXPECT_TRUE(report().isClean);
  pass(Findings::unknown());
  EXPECT_FALSE(report().isClean);
  EXPECT_TRUE(state.mustUnseal(stale));
  EXPECT_FALSE(state.mustUnseal(incomplete));
  nextEpoch();
  EXPECT_FALSE(state.mustUnseal(stale));
}

TEST_F(StripeStateTest, Z6BlockersAreReportedOnlyInTheirEpoch) {
  state.noteBlocker(NodeId(2), chain.epoch - 1);
  state.noteBlocker(NodeId(3), chain.epoch);
  EXPECT_EQ(report().blockers, std::set{NodeId(3)});
  nextEpoch();
  EXPECT_TRUE(report().blockers.empty());
}

TEST_F(StripeStateTest, LostBlocksAreKnownByTheirFirstLostUnit) {
  state.noteLost(kFirst, unitRange(3, 5) | unitRange(9, 10));
  state.noteLost(kSecond, unitRange(0, 1));
  EXPECT_EQ(report().lostBlocks, 2U);
  state.noteLost(kSecond, {});
  EXPECT_EQ(state.lostFrom(kFirst), 3 * kUnitBytes);
  EXPECT_EQ(state.lostFrom(kSecond), std::nullopt);
}

TEST_F(StripeStateTest, AStoreThatIsTheHeadAgainStartsOver) {
  pass();
  state.suspect(kFirst);
  state.noteLost(kFirst, unitRange(0, 1));
  auto generation = state.generation();
  state.retire();
  EXPECT_GT(state.generation(), generation);
  EXPECT_FALSE(state.isActive() || state.isPassDue(UINT64_MAX) || state.hasSuspects());
  nextEpoch();
  EXPECT_EQ(report(), StripeReport{chain.epoch});
  EXPECT_TRUE(state.isPassDue(nowMs));
}

}  // namespace
}  // namespace dfs::cold_test
