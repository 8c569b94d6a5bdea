// Method: the monitor of a head with a 2+1 stripe on stores 3 to 5 runs by itself. The tests watch
// its reports, and the calls that the stores receive.

#include "storaged/cold/stripe_monitor.h"

#include "tests/support/storaged/cold_fixture.h"

namespace dfs::cold_test {
namespace {

class StripeMonitorTest : public ColdFixture {
 protected:
  StripeMonitorTest() { addStripe(kCode); }

  static Encoding nth(uint64_t sequence) {
    return Encoding(kTag, kCode, BlockId(kChain, sequence));
  }
  StripeMonitor& monitor() { return head().monitor; }
  StripeReport report() { return monitor().reports().at({kChain, kCode}); }
  StripeReport healthy() { return {chain.epoch, {}, 0, true, 0b111, 0, true, true, false}; }
  void settle() { world.pass(400); }  // more than a tick of the schedule, less than a retry
  void firstPass() {
    startMonitor();
    settle();
  }
  void loseFragment(uint32_t node) {
    ASSERT_EQ(wait(at(node).cold.fragments.remove(cold.ref(node - 3))), Errno::OK);
  }

  const Nodes all{3, 4, 5};
};

TEST_F(StripeMonitorTest, APassOverHealthyBlocksCostsOneListingAndRecursEveryHour) {
  for (uint64_t i = 1; i <= 5; ++i) putCold(nth(i));
  putReplicas(nth(6), kTag);
  firstPass();
  EXPECT_EQ(report(), healthy());
  EXPECT_TRUE(at(2).cold.monitor.reports().empty());
  loseFragment(4);
  publish();  // a new epoch with the same members
  world.pass(StripeState::kPassPeriodMs - 1000);
  EXPECT_EQ(takeCalls(Call::LIST), all);
  EXPECT_EQ(takeCalls(Call::READ), Nodes());
  world.pass(2000);
  EXPECT_EQ(sealedHolders(cold), all);
}

TEST_F(StripeMonitorTest, UnchangedBlocksAreListedAgainOnlyWhileAMemberHasNoDigests) {
  putCold(cold);
  firstPass();
  EXPECT_EQ(takeCalls(Call::LIST), all);
  world.pass(StripeState::kPassPeriodMs + 1000);
  EXPECT_EQ(takeCalls(Call::LIST), Nodes());
  refuse(4, Call::SUMMARY, Errno::NOT_SUP);  // A store answers so during its conversion.
  world.pass(StripeState::kPassPeriodMs + 1000);
  EXPECT_EQ(takeCalls(Call::LIST), all);
  EXPECT_EQ(report(), healthy());
}

TEST_F(StripeMonitorTest, OnePassRepairsSealsRecoversAndDeletes) {
  putCold(nth(1), {3, 5});
  putManifest(nth(2));
  putFragments(nth(2), kUnsealed);
  putFragments(nth(3), kSealed);
  putFragments(nth(4), kSealed);
  putReplicas(nth(4), {5, 4});
  firstPass();
  for (uint64_t i : {1, 2, 3})
    EXPECT_TRUE(hasManifest(nth(i)) && sealedHolders(nth(i)) == all) << i;
  EXPECT_EQ(holders(nth(4)), Nodes());
  EXPECT_EQ(report(), healthy());
}

TEST_F(StripeMonitorTest, APassFollowsTheMemberWithTheShortestPages) {
  for (uint64_t i = 1; i <= 4; ++i) putCold(nth(i));
  putCold(nth(5), {3, 4});
  scripts[4].pageMax = 2;
  firstPass();
  EXPECT_EQ(scripts[4].received[Call::LIST], 3U + 1);  // three pages, and the block that needs work
  EXPECT_EQ(holders(nth(5)), all);
  EXPECT_EQ(report(), healthy());
}

TEST_F(StripeMonitorTest, Z7FreedBlocksAreDeletedInOneBatchAndOnlyOnTheLeadersWord) {
  for (uint64_t i = 1; i <= 5; ++i) {
    putFragments(nth(i), kUnsealed);
    fates[nth(i).block()] = BlockFate::FREED;
  }
  fates[nth(2).block()] = BlockFate::NAMED;
  fates[nth(4).block()] = BlockFate::KEPT;
  isLeaderAnswering = false;
  firstPass();
  EXPECT_EQ(takeCalls(Call::REMOVE), Nodes());
  EXPECT_FALSE(report().hasManifests);
  isLeaderAnswering = true;
  world.pass(1000);
  EXPECT_EQ(takeCalls(Call::REMOVE), all);
  for (uint64_t i = 1; i <= 5; ++i) EXPECT_EQ(holders(nth(i)), i % 2 == 0 ? all : Nodes()) << i;
  EXPECT_EQ(report(), healthy());
}

TEST_F(StripeMonitorTest, Z8AnOfflineMemberIsAwaitedWithoutRetriesAndFilledWhenItReturns) {
  putCold(cold, {3, 4});
  setOnline(5, false);
  firstPass();
  EXPECT_TRUE(report().complete == positions({0, 1}) && report().degraded == positions({2}));
  world.pass(20'000);
  EXPECT_EQ(takeCalls(Call::LIST), (Nodes{3, 4}));
  setOnline(5, true);
  EXPECT_FALSE(report().isChecked);
  settle();
  EXPECT_EQ(report(), healthy());
  EXPECT_EQ(holders(cold), all);
}

TEST_F(StripeMonitorTest, Z8AFailingTargetIsTriedOncePerPassUntilItWorks) {
  for (uint64_t i = 1; i <= 3; ++i) putCold(nth(i), {3, 4});
  refuse(5, Call::PUT, Errno::NO_SPACE);
  firstPass();
  EXPECT_EQ(takeCalls(Call::PUT), Nodes{5});
  EXPECT_EQ(report().complete, positions({0, 1}));
  answerAll();
  refuse(5, Call::LIST);
  world.pass(1000);
  EXPECT_EQ(report().complete, positions({0, 1}));
  answerAll();
  world.pass(3000);
  EXPECT_EQ(report(), healthy());
}

TEST_F(StripeMonitorTest, Z8APassThatBeganBeforeAChangeOfMembersReportsNothing) {
  putCold(cold);
  hold(Call::LIST, {3});
  firstPass();
  hold(Call::LIST, {6});
  addTarget(6, 1);
  resume(3);
  settle();
  EXPECT_FALSE(report().isChecked);
  answerAll();
  settle();
  EXPECT_EQ(report(), healthy());
  EXPECT_EQ(holders(cold), (Nodes{3, 5, 6}));
}

TEST_F(StripeMonitorTest, Z7AFragmentThatAReadFindsBadIsRebuiltAtOnce) {
  putCold(cold);
  firstPass();
  damageFragment(cold, 4, 0);
  EXPECT_TRUE(wait(at(2).cold.reader.read(cold.manifest, {0, kLength})).ok());
  settle();
  EXPECT_TRUE(hasIntactFragment(4, cold));
}

TEST_F(StripeMonitorTest, Z9ARestoreThatFailsAfterUnsealingIsFollowedBySealing) {
  putCold(cold);
  firstPass();
  refuse(4, Call::SEAL);
  refuse(5, Call::SEAL);
  auto err = wait(head().converter.restore(kBlock, kTag, kLength, BlockConverter::Losses::REFUSED));
  EXPECT_EQ(err, Errno::AGAIN);
  settle();
  EXPECT_EQ(holders(cold, chain.epoch), Nodes{3});
}

TEST_F(StripeMonitorTest, ALostBlockIsReportedUntilAFragmentTurnsUp) {
  putCold(cold, {3});
  firstPass();
  EXPECT_EQ(report().lostBlocks, 1U);
  EXPECT_EQ(monitor().lostFrom(cold.manifest), 2 * kUnitBytes);
  EXPECT_EQ(at(2).cold.monitor.lostFrom(cold.manifest), std::nullopt);
  EXPECT_EQ(monitor().lostFrom(Encoding(kTag, {4, 2}).manifest), 0U);  // it has no stripe
  EXPECT_EQ(wait(monitor().reconcile(kBlock)), Errno::CORRUPT);
  refuse(3, Call::READ);
  EXPECT_EQ(wait(monitor().reconcile(kBlock)), Errno::AGAIN);
  EXPECT_EQ(report().lostBlocks, 1U);
  answerAll();
  putFragments(cold, kSealed);
  world.pass(1000);
  EXPECT_EQ(report(), healthy());
}

TEST_F(StripeMonitorTest, AReconciliationOnRequestSaysWhetherAnythingRemains) {
  putCold(cold);
  firstPass();
  loseFragment(3);
  EXPECT_EQ(wait(at(2).cold.monitor.reconcile(kBlock)), Errno::WRONG_EPOCH);
  EXPECT_EQ(wait(monitor().reconcile(kBlock)), Errno::OK);
  EXPECT_EQ(holders(cold), all);
  setOnline(5, false);
  EXPECT_EQ(wait(monitor().reconcile(kBlock)), Errno::AGAIN);
}

TEST_F(StripeMonitorTest, Z7ReleasingTheLastBlockEmptiesTheStripe) {
  putCold(cold);
  putCold(nth(6));
  firstPass();
  eraseBlock(kBlock);
  wait(monitor().release({{kBlock, cold.manifest}}));
  EXPECT_EQ(holders(cold), Nodes());
  settle();
  EXPECT_FALSE(report().isEmpty);
  eraseBlock(nth(6).block());
  wait(monitor().release({{nth(6).block(), nth(6).manifest}}));
  settle();
  EXPECT_TRUE(report().isEmpty);
}

TEST_F(StripeMonitorTest, Z7AReleaseWaitsOnlyBrieflyAndWhatItMissesIsDeletedLater) {
  putCold(cold);
  putCold(nth(6));
  firstPass();
  eraseBlock(kBlock);
  fates[kBlock] = BlockFate::FREED;
  hold(Call::REMOVE, {4});
  refuse(5, Call::REMOVE);
  auto released = monitor().release({{kBlock, cold.manifest}});
  world.pass(1900);
  EXPECT_FALSE(released.poll(world.scope));
  world.pass(200);
  EXPECT_TRUE(released.poll(world.scope));
  EXPECT_EQ(holders(cold), (Nodes{4, 5}));
  answerAll();
  world.pass(2000);
  EXPECT_EQ(holders(cold), Nodes());
}

TEST_F(StripeMonitorTest, TheNextMemberTakesOverWhenTheHeadLeaves) {
  putCold(cold);
  firstPass();
  loseFragment(5);
  chain.members = {chain.members[1], {NodeId(1), MemberState::OFFLINE}};
  publish();
  settle();
  EXPECT_TRUE(monitor().reports().empty());
  EXPECT_EQ(at(2).cold.monitor.reports().at({kChain, kCode}), healthy());
  EXPECT_EQ(holders(cold), all);
}

}  // namespace
}  // namespace dfs::cold_test
