// How BlockReconciler rebuilds and moves fragments (Z8), seals them, and recovers manifests (Z9).
//
// Method: a 2+1 stripe on stores 3 to 5; store 6 is a replacement.

#include "storaged/cold/block_reconciler.h"

#include "tests/support/storaged/cold_fixture.h"

namespace dfs::cold_test {
namespace {

class FragmentRepair : public ReconcilerFixture {};

TEST_F(FragmentRepair, Z8AnyMissingFragmentIsRebuiltAndSealed) {
  for (uint32_t node : {3, 4, 5}) {
    putCold(cold);
    ASSERT_EQ(wait(at(node).cold.fragments.remove(cold.ref(node - 3))), Errno::OK);
    auto found = reconcile();
    EXPECT_TRUE(found.incomplete.none() && found.degraded.none());
    EXPECT_FALSE(found.hasFailed || found.needsWork);
    EXPECT_EQ(takeCalls(Call::PUT), Nodes{node});
    EXPECT_TRUE(hasIntactFragment(node, cold));
    EXPECT_EQ(holders(cold, chain.epoch), Nodes{node});
  }
}

TEST_F(FragmentRepair, Z8BadFragmentsAreRebuiltFromEachOthersGoodChunks) {
  putCold(cold);
  damageAndNotice(cold, 3, 0);
  damageAndNotice(cold, 5, 1);
  EXPECT_FALSE(reconcile().needsWork);
  EXPECT_EQ(takeCalls(Call::PUT), (Nodes{3, 5}));
  EXPECT_TRUE(hasIntactFragment(3, cold) && hasIntactFragment(5, cold));
}

TEST_F(FragmentRepair, Z8NothingIsRebuiltForATargetThatIsAway) {
  putCold(cold, {3, 4});
  setOnline(5, false);
  auto found = reconcile();
  EXPECT_EQ(found.incomplete, positions({2}));
  EXPECT_EQ(found.degraded, positions({2}));
  EXPECT_FALSE(found.hasFailed);
  EXPECT_EQ(takeCalls(Call::READ), Nodes());
}

TEST_F(FragmentRepair, Z8ATargetThatIsFullOrSilentIsRememberedForThePass) {
  putCold(cold, {3, 4});
  refuse(5, Call::PUT, Errno::NO_SPACE);
  auto found = reconcile();
  EXPECT_TRUE(found.hasFailed);
  EXPECT_EQ(found.incomplete, positions({2}));
  EXPECT_TRUE(setbacks.full == std::set{NodeId(5)} && setbacks.silent.empty());
  refuse(5, Call::PUT, Errno::AGAIN);
  EXPECT_TRUE(reconcile().hasFailed);
  EXPECT_TRUE(setbacks.silent == std::set{NodeId(5)} && setbacks.full.empty());
}

TEST_F(FragmentRepair, Z8ASourceIsCopiedWithoutDecodingAndThenEmptied) {
  const Encoding large(kTag, kCode, kBlock, 2 * kReadBytesMax + 1);  // a copy takes two reads
  putCold(large);
  addTarget(6, 1);
  EXPECT_FALSE(reconcile().needsWork);
  EXPECT_EQ(takeCalls(Call::READ), (Nodes{4, 4}));
  EXPECT_EQ(sealedHolders(large), (Nodes{3, 5, 6}));
  EXPECT_TRUE(hasIntactFragment(6, large));
}

TEST_F(FragmentRepair, Z8ASourceThatTurnsOutDamagedIsReplacedByDecoding) {
  putCold(cold);
  damageFragment(cold, 4, 1);
  addTarget(6, 1);
  EXPECT_FALSE(reconcile().hasFailed);
  EXPECT_EQ(holders(cold), (Nodes{3, 5, 6}));
  EXPECT_TRUE(hasIntactFragment(6, cold));
}

TEST_F(FragmentRepair, Z7ASourceStaysUntilItsTargetHasTheFragment) {
  putCold(cold);
  addTarget(6, 1);
  for (auto call : {Call::LIST, Call::PUT}) {
    answerAll();
    refuse(6, call);
    auto found = reconcile();
    EXPECT_EQ(found.incomplete, positions({1}));
    EXPECT_TRUE(found.degraded.none());
    EXPECT_EQ(holders(cold), (Nodes{3, 4, 5}));
  }
}

TEST_F(FragmentRepair, Z7ASourceStaysWhileTheTargetsFragmentIsBadOrUnsealed) {
  putCold(cold);
  addTarget(6, 1);
  putFragment(cold, 6, 1, kUnsealed);
  refuse(6, Call::SEAL);
  EXPECT_TRUE(reconcile().hasFailed);
  EXPECT_EQ(holders(cold), (Nodes{3, 4, 5, 6}));

  putFragment(cold, 6, 1, kSealed);
  damageAndNotice(cold, 6, 0);
  refuse(6, Call::PUT);
  EXPECT_TRUE(reconcile().hasFailed);
  EXPECT_EQ(holders(cold), (Nodes{3, 4, 5, 6}));

  answerAll();
  reconcile();
  EXPECT_EQ(holders(cold), (Nodes{3, 5, 6}));
  EXPECT_TRUE(hasIntactFragment(6, cold));
}

TEST_F(FragmentRepair, Z7ASourceIsEmptiedOnlyWhenTheTargetHasSynced) {
  putCold(cold);
  addTarget(6, 1);
  putFragment(cold, 6, 1, kSealed);
  hold(Call::REMOVE, {4});
  auto running = begin(reconciling());
  EXPECT_EQ(takeCalls(Call::REMOVE), Nodes{4});
  EXPECT_FALSE(at(6).store->unsynced(fragmentAt(6, cold)->key));
}

TEST_F(FragmentRepair, Z8ASourceKeepsTheGoodChunksOfABlockThatIsBeyondRepair) {
  putCold(cold, {3, 4});
  damageAndNotice(cold, 4, 1);
  addTarget(6, 1);
  EXPECT_EQ(reconcile().incomplete, positions({1}));
  EXPECT_EQ(lost, unitRange(3, 4));
  EXPECT_EQ(holders(cold), (Nodes{3, 4}));
}

TEST_F(FragmentRepair, Z8ALeftoverThatMustStayMovesToTheTargetWithoutItsSeal) {
  putFragments(cold, kSealed, {4});
  addTarget(6, 1);
  EXPECT_FALSE(reconcile().hasFailed);
  EXPECT_EQ(holders(cold), Nodes{6});
  EXPECT_EQ(sealedHolders(cold), Nodes());
  EXPECT_TRUE(hasIntactFragment(6, cold));
}

TEST_F(FragmentRepair, Z8ALeftoverStaysAtItsSourceIfItCannotBeCopied) {
  const Encoding other({7, 9});
  putFragments(cold, kUnsealed, {4});
  addTarget(6, 1);
  refuse(6, Call::PUT, Errno::NO_SPACE);
  EXPECT_TRUE(reconcile().hasFailed);
  EXPECT_EQ(holders(cold), Nodes{4});
  answerAll();
  putFragment(other, 6, 1, kUnsealed);
  EXPECT_FALSE(reconcile().hasFailed);
  EXPECT_EQ(holders(cold), Nodes{4});
  EXPECT_EQ(holders(other), Nodes{6});
}

class FragmentSeals : public ReconcilerFixture {};

TEST_F(FragmentSeals, Z9FragmentsAreSealedOnlyWhenTheManifestIsSynced) {
  putManifest(cold);
  putFragments(cold, kUnsealed, {3, 4});
  refuse(2, Call::SYNC_CHAIN);
  auto found = reconcile();
  EXPECT_TRUE(found.hasFailed);
  EXPECT_EQ(found.incomplete, positions({0, 1, 2}));
  EXPECT_EQ(sealedHolders(cold), Nodes());
  answerAll();
  EXPECT_TRUE(reconcile().incomplete.none());
  EXPECT_TRUE(isSynced());
  EXPECT_EQ(holders(cold, chain.epoch), (Nodes{3, 4, 5}));
}

TEST_F(FragmentSeals, Z9ASlowReconciliationDoesNotSealAfterTheReplicasHaveReturned) {
  putManifest(cold);
  putFragments(cold, kUnsealed);
  hold(Call::LIST, {3});
  auto running = begin(reconciling());
  auto restoring =
      begin(head().converter.restore(kBlock, kTag, kLength, BlockConverter::Losses::REFUSED));
  answerAll();
  wait(kj::mv(running));
  EXPECT_EQ(wait(kj::mv(restoring)), Errno::OK);
  EXPECT_LT(sealedHolders(cold).size(), kCode.data);
}

TEST_F(FragmentSeals, Z9SealsAreRenewedAfterARestoreButNotInEachEpoch) {
  putCold(cold);
  publish();
  reconcile();
  EXPECT_EQ(takeCalls(Call::SEAL), Nodes());
  restoreMetadata();
  reconcile();
  EXPECT_EQ(holders(cold, chain.epoch), (Nodes{3, 4, 5}));
}

TEST_F(FragmentSeals, Z9AStaleMemberLosesTheSealOfAFragmentThatCannotGoYet) {
  putFragments(cold, kSealed);
  putReplicas(cold, {5, 4});
  setSecondMember(MemberState::OFFLINE);
  markStale(4);
  refuse(4, Call::SEAL);
  auto found = reconcile();
  EXPECT_TRUE(found.hasFailed && found.mayHaveOldSeals);
  answerAll();
  EXPECT_FALSE(reconcile().mayHaveOldSeals);
  EXPECT_EQ(holders(cold), (Nodes{3, 4, 5}));
  EXPECT_EQ(sealedHolders(cold), (Nodes{3, 5}));
}

TEST_F(FragmentSeals, Z9AStaleMemberKeepsTheSealOfACurrentFragment) {
  putCold(cold, {3, 4});
  markStale(4);
  EXPECT_FALSE(reconcile().mayHaveOldSeals);
  EXPECT_EQ(takeCalls(Call::SEAL), Nodes());
}

class ManifestRecovery : public ReconcilerFixture {};

TEST_F(ManifestRecovery, Z9KSealsBringTheManifestBackToAllMembers) {
  putFragments(cold, kSealed, {3, 5});
  auto found = reconcile();
  EXPECT_FALSE(found.hasFailed || found.mayLackManifests || found.needsWork);
  EXPECT_TRUE(hasManifest(cold) && isSynced());
  EXPECT_EQ(stateAt(2).at, kTag);
  EXPECT_EQ(sealedHolders(cold), (Nodes{3, 4, 5}));
}

TEST_F(ManifestRecovery, Z9UnsealedFragmentsDoNotCount) {
  putFragments(cold, kUnsealed);
  putFragments(cold, kSealed, {3});
  EXPECT_FALSE(reconcile().mayLackManifests);
  EXPECT_TRUE(isAbsent());
}

TEST_F(ManifestRecovery, Z9StaleSealsDoNotCount) {
  putFragments(cold, kSealed, {3, 4});
  markStale(4);
  EXPECT_FALSE(reconcile().mayLackManifests);
  EXPECT_TRUE(isAbsent());
  EXPECT_EQ(holders(cold), (Nodes{3, 4}));
}

TEST_F(ManifestRecovery, Z9SealsCountOncePerPositionAndOnlyForTheirOwnManifest) {
  addTarget(6, 0);
  putFragments(cold, kSealed, {3, 6});
  putFragments(Encoding({7, 9}), kSealed, {4});
  EXPECT_FALSE(reconcile().hasFailed);
  EXPECT_TRUE(isAbsent());
}

TEST_F(ManifestRecovery, Z9TheLatestOfSeveralManifestsWins) {
  chain.stripes.clear();
  addStripe({1, 2});
  for (uint32_t latestAt : {3, 4, 5}) {
    BlockId block(kChain, latestAt);
    const Encoding earlier({5, 9}, {1, 2}, block), latest({6, 2}, {1, 2}, block);
    for (uint32_t node : {3, 4, 5})
      putFragments(node == latestAt ? latest : earlier, kSealed, {node});
    reconcile(block);
    EXPECT_TRUE(hasManifest(latest));
    EXPECT_EQ(holders(latest), (Nodes{3, 4, 5}));
  }
}

TEST_F(ManifestRecovery, Z9AManifestReplacesOlderReplicasButNoNewerOnes) {
  const Encoding other({4, 7});
  stripe().manifestsLostAt = chain.epoch;
  publish();
  putFragments(cold, kSealed);
  for (BlockVersion version : {kTag, {5, 4}, {6, 1}}) {
    putReplicas(other, version);
    EXPECT_FALSE(reconcile().hasFailed);
    EXPECT_TRUE(hasReplicas(other, version));
  }
  putReplicas(other, {4, 7});
  reconcile();
  EXPECT_TRUE(hasManifest(cold) && isSynced());
}

TEST_F(ManifestRecovery, Z9ASilentMemberMayHaveTheMissingSeal) {
  putFragments(cold, kSealed, {3, 4});
  addTarget(6, 0);
  setOnline(4, false);
  EXPECT_TRUE(reconcile().mayLackManifests);
  EXPECT_TRUE(isAbsent());
  EXPECT_EQ(sealedHolders(cold), (Nodes{3, 4}));
  EXPECT_EQ(takeCalls(Call::PUT), Nodes());

  putFragment(cold, 6, 0, kUnsealed);  // no substitute for the seal at the source
  reconcile();
  EXPECT_EQ(sealedHolders(cold), (Nodes{3, 4}));

  setOnline(4, true);
  EXPECT_FALSE(reconcile().mayLackManifests);
  EXPECT_TRUE(hasManifest(cold));
  EXPECT_EQ(sealedHolders(cold), (Nodes{4, 5, 6}));
}

TEST_F(ManifestRecovery, Z9FragmentsDoNotGoBecauseTheirManifestCannotBeFetched) {
  putFragments(cold, kSealed);
  putReplicas(cold, {5, 2});
  for (uint32_t node : {3, 4, 5}) refuse(node, Call::MANIFEST);
  auto found = reconcile();
  EXPECT_TRUE(found.hasFailed && found.mayLackManifests);
  EXPECT_EQ(sealedHolders(cold), (Nodes{3, 4, 5}));
  EXPECT_TRUE(hasReplicas(cold, {5, 2}));
}

TEST_F(ManifestRecovery, Z9NothingElseIsDoneWhileClientsWaitForManifests) {
  stripe().manifestsLostAt = chain.epoch;
  publish();
  putFragments(cold, kSealed, {3, 4});
  putFragments(Encoding({4, 1}), kSealed, {5});
  auto found = reconcile();
  EXPECT_TRUE(found.needsWork);
  EXPECT_FALSE(found.hasFailed || found.mayLackManifests);
  EXPECT_TRUE(hasManifest(cold) && isSynced());
  for (auto call : {Call::READ, Call::PUT, Call::REMOVE}) EXPECT_EQ(takeCalls(call), Nodes());
}

}  // namespace
}  // namespace dfs::cold_test
