// When BlockReconciler deletes fragments, and when it must not (Z7).
//
// Method: a 2+1 stripe on stores 3 to 5. Each test arranges one state and runs one reconciliation.

#include "storaged/cold/block_reconciler.h"

#include "tests/support/storaged/cold_fixture.h"

namespace dfs::cold_test {
namespace {

class FragmentDeletion : public ReconcilerFixture {
 protected:
  static constexpr BlockVersion kBeforeTag{5, 2}, kAfterTag{5, 4};
  const Nodes all{3, 4, 5};
};

TEST_F(FragmentDeletion, AHealthyBlockCostsOnlyAListing) {
  putCold(cold);
  fates[kBlock] = BlockFate::FREED;
  auto found = reconcile();
  EXPECT_TRUE(found.isInUse);
  EXPECT_FALSE(found.needsWork || found.hasFailed || found.hasLeftovers);
  EXPECT_TRUE(found.incomplete.none() && found.degraded.none());
  EXPECT_EQ(takeCalls(Call::LIST), all);
  for (auto call : {Call::READ, Call::PUT, Call::SEAL, Call::REMOVE, Call::SYNC_CHAIN})
    EXPECT_EQ(takeCalls(call), Nodes());
  EXPECT_EQ(fateQueries, 0U);
}

// --- the block has moved on ---

TEST_F(FragmentDeletion, Z7FragmentsGoOnceTheBlockHasPassedTheirTagAndIsSynced) {
  const Encoding neighbour(kTag, kCode, BlockId(kChain, 6));
  putFragments(cold, kSealed);
  putFragments(neighbour, kSealed);
  putReplicas(cold, kAfterTag);
  ASSERT_FALSE(isSynced());
  hold(Call::REMOVE, all);
  auto running = begin(reconciling());
  EXPECT_EQ(takeCalls(Call::REMOVE), all);
  EXPECT_TRUE(isSynced());
  answerAll();
  auto found = wait(kj::mv(running));
  EXPECT_EQ(holders(cold), Nodes());
  EXPECT_EQ(holders(neighbour), all);
  EXPECT_TRUE(hasReplicas(cold, kAfterTag));
  EXPECT_FALSE(found.isInUse || found.hasFailed || found.needsWork);
}

TEST_F(FragmentDeletion, Z7AWriteInALaterEpochPassesTheTagWhateverItsVersion) {
  putFragments(cold, kSealed);
  putReplicas(cold, {6, 1});
  reconcile();
  EXPECT_EQ(holders(cold), Nodes());
  EXPECT_TRUE(hasReplicas(cold, {6, 1}));
}

TEST_F(FragmentDeletion, Z7NothingGoesIfAnyMemberFailsToSync) {
  putFragments(cold, kSealed);
  putReplicas(cold, kAfterTag);
  for (uint32_t member : {1, 2}) {
    answerAll();
    refuse(member, Call::SYNC_CHAIN);
    auto found = reconcile();
    EXPECT_TRUE(found.hasFailed && found.hasLeftovers);
    EXPECT_EQ(holders(cold), all) << member;
  }
}

TEST_F(FragmentDeletion, Z7NothingGoesWhileAMemberOfTheChainDoesNotServe) {
  putFragments(cold, kUnsealed);
  putReplicas(cold, kAfterTag);
  for (auto state : {MemberState::OFFLINE, MemberState::WAITING, MemberState::SYNCING}) {
    setSecondMember(state);
    auto found = reconcile();
    EXPECT_TRUE(found.hasLeftovers);
    EXPECT_FALSE(found.hasFailed);
    EXPECT_EQ(holders(cold), all);
  }
  setSecondMember(MemberState::SERVING);
  reconcile();
  EXPECT_EQ(holders(cold), Nodes());
}

TEST_F(FragmentDeletion, Z7ABlockThatIsColdAgainReplacesOldFragmentsOnAShortChainToo) {
  const Encoding newer({7, 9});
  putCold(newer, {3, 4});
  putFragments(cold, kSealed, {5});
  setSecondMember(MemberState::OFFLINE);
  EXPECT_FALSE(reconcile().needsWork);
  EXPECT_EQ(holders(cold), Nodes());
  EXPECT_EQ(sealedHolders(newer), all);
}

TEST_F(FragmentDeletion, Z7AManifestOfAnotherCodeSupersedesTheFragments) {
  const Encoding mirrored({5, 5}, {1, 1});
  addStripe(mirrored.manifest.code);
  putFragments(cold, kSealed);
  putCold(mirrored);
  EXPECT_FALSE(reconcile().isInUse);
  EXPECT_EQ(holders(cold), Nodes());
  EXPECT_EQ(holders(mirrored), (Nodes{3, 4}));
}

TEST_F(FragmentDeletion, Z7AnAbandonedAttemptIsFirstPassedByEmptyUpdates) {
  for (auto version : {kBeforeTag, kTag}) {
    putFragments(cold, kUnsealed);
    putReplicas(cold, version);
    hold(Call::REMOVE, all);
    auto running = begin(reconciling());
    EXPECT_TRUE(isSynced());
    EXPECT_TRUE(hasReplicas(cold, kAfterTag));
    EXPECT_EQ(stateAt(2).request, kLastWrite);
    answerAll();
    EXPECT_FALSE(wait(kj::mv(running)).hasFailed);
    EXPECT_EQ(holders(cold), Nodes());
  }
}

TEST_F(FragmentDeletion, Z7AColdBlockKeepsItsManifestWhenItPassesARivalTag) {
  const Encoding rival(randomBytes(1, kLength), kTag, kCode, kBlock);
  putCold(cold, {3, 4});
  putFragments(rival, kUnsealed, {5});
  reconcile();
  EXPECT_TRUE(hasManifest(cold));
  EXPECT_EQ(stateAt(2).at, kAfterTag);
  EXPECT_EQ(sealedHolders(cold), all);
}

TEST_F(FragmentDeletion, Z7NothingGoesIfTheEmptyUpdateMissesAMember) {
  putFragments(cold, kUnsealed);
  putReplicas(cold, kTag);
  world.network.cut(nameOf(1), nameOf(2));
  auto running = begin(reconciling());
  setSecondMember(MemberState::OFFLINE);
  EXPECT_TRUE(wait(kj::mv(running)).hasFailed);
  EXPECT_EQ(stateAt(2).at, kTag);
  EXPECT_EQ(holders(cold), all);
}

TEST_F(FragmentDeletion, Z7AConcurrentWriteMakesTheEmptyUpdatesUnnecessary) {
  const Encoding written({9, 3});
  putFragments(cold, kUnsealed);
  putReplicas(cold, kBeforeTag);
  hold(Call::LIST, {3});
  auto running = begin(reconciling());
  putReplicas(written, {9, 3});
  answerAll();
  EXPECT_FALSE(wait(kj::mv(running)).hasFailed);
  EXPECT_TRUE(isSynced());
  EXPECT_TRUE(hasReplicas(written, {9, 3}));
  EXPECT_EQ(holders(cold), Nodes());
}

TEST_F(FragmentDeletion, Z7EmptyUpdatesDoNotRecreateABlockThatIsErasedMeanwhile) {
  putFragments(cold, kUnsealed);
  putReplicas(cold, kBeforeTag);
  hold(Call::LIST, {3});
  auto running = begin(reconciling());
  eraseBlock(kBlock);
  answerAll();
  EXPECT_TRUE(wait(kj::mv(running)).hasFailed);
  EXPECT_TRUE(isAbsent());
  EXPECT_EQ(holders(cold), all);
}

TEST_F(FragmentDeletion, Z7FragmentsOfUpdatesThatTheChainHasLostStay) {
  putFragments(cold, kUnsealed);
  for (BlockVersion version : {BlockVersion{5, 1}, {4, 2}, {4, 9}}) {
    putReplicas(cold, version);
    EXPECT_TRUE(reconcile().hasLeftovers);
    EXPECT_EQ(holders(cold), all);
    EXPECT_TRUE(hasReplicas(cold, version));
  }
}

// --- the chain lacks the block ---

TEST_F(FragmentDeletion, Z7AFreedBlockLosesItsFragmentsSealedOrNot) {
  fates[kBlock] = BlockFate::FREED;
  for (auto sealedIn : {kUnsealed, kSealed}) {
    putFragments(cold, sealedIn);
    EXPECT_FALSE(reconcile().isInUse);
    EXPECT_EQ(holders(cold), Nodes());
    EXPECT_TRUE(isAbsent());
  }
}

TEST_F(FragmentDeletion, Z7ANamedBlockKeepsEvenFragmentsThatCannotRestoreIt) {
  const Encoding first({0, 1});  // its tag follows the version of an absent block
  putFragments(cold, kSealed, {3});
  putFragments(first, kUnsealed, {4, 5});
  auto found = reconcile();
  EXPECT_TRUE(found.hasLeftovers);
  EXPECT_FALSE(found.hasFailed);
  EXPECT_EQ(takeCalls(Call::REMOVE), Nodes());
  EXPECT_TRUE(isAbsent());
}

TEST_F(FragmentDeletion, Z7NothingHappensWithoutTheLeadersAnswer) {
  putFragments(cold, kSealed);
  fates[kBlock] = BlockFate::FREED;
  isLeaderAnswering = false;
  auto found = reconcile();
  EXPECT_TRUE(found.hasFailed && found.mayLackManifests);
  EXPECT_EQ(holders(cold), all);
  EXPECT_TRUE(isAbsent());
}

TEST_F(FragmentDeletion, Z7AfterARestoreAnUnnamedBlockNeedsASealMadeSince) {
  restoreMetadata();
  fates[kBlock] = BlockFate::KEPT;
  putFragments(cold, kUnsealed);
  reconcile();
  EXPECT_EQ(holders(cold), all);
  putFragments(cold, kSealed, {3});
  reconcile();
  EXPECT_EQ(holders(cold), all);
  putFragments(cold, chain.epoch, {3});
  reconcile();
  EXPECT_EQ(holders(cold), Nodes());
}

TEST_F(FragmentDeletion, Z7AnUnnamedBlockIsRecoveredIfItsChainHasLostItsManifests) {
  fates[kBlock] = BlockFate::KEPT;
  putFragments(cold, kSealed);
  stripe().manifestsLostAt = chain.epoch;
  publish();
  reconcile();
  EXPECT_EQ(holders(cold), all);
  EXPECT_TRUE(hasManifest(cold));
}

// --- the block cannot be decoded ---

TEST_F(FragmentDeletion, Z7AnUndecodableBlockLosesItsLastFragmentOnlyIfItIsFreed) {
  putCold(cold, {3});
  auto found = reconcile();
  EXPECT_EQ(lost, unitRange(2, 4));
  EXPECT_FALSE(found.hasFailed);
  EXPECT_TRUE(found.incomplete.none() && found.degraded.none());  // healing does not wait for it
  EXPECT_EQ(holders(cold), Nodes{3});

  fates[kBlock] = BlockFate::KEPT;
  reconcile();
  EXPECT_TRUE(lost.none());
  EXPECT_EQ(holders(cold), Nodes{3});

  fates[kBlock] = BlockFate::FREED;
  isLeaderAnswering = false;
  EXPECT_TRUE(reconcile().hasFailed);
  EXPECT_EQ(holders(cold), Nodes{3});

  isLeaderAnswering = true;
  EXPECT_FALSE(reconcile().isInUse);
  EXPECT_EQ(holders(cold), Nodes());
  EXPECT_TRUE(hasManifest(cold));
}

TEST_F(FragmentDeletion, Z7ABlockIsNotGivenUpWhileAStoreDoesNotAnswer) {
  putCold(cold, {3, 4});
  fates[kBlock] = BlockFate::FREED;
  refuse(4, Call::READ);
  auto found = reconcile();
  EXPECT_TRUE(found.hasFailed);
  EXPECT_EQ(found.degraded, positions({2}));
  setOnline(4, false);
  EXPECT_EQ(reconcile().degraded, positions({1, 2}));
  EXPECT_EQ(holders(cold), (Nodes{3, 4}));
  EXPECT_TRUE(lost.none());
  EXPECT_EQ(fateQueries, 0U);
}

// --- incomplete knowledge ---

TEST_F(FragmentDeletion, AMemberThatDidNotListKeepsItsFragmentAndCountsAsIncomplete) {
  putFragments(cold, kSealed);
  putReplicas(cold, kAfterTag);
  refuse(4, Call::LIST);
  EXPECT_EQ(reconcile().incomplete, positions({1}));
  EXPECT_EQ(holders(cold), Nodes{4});
  EXPECT_EQ(setbacks.silent, std::set{NodeId(4)});
}

TEST_F(FragmentDeletion, AFailedRemovalIsReportedAndStopsNoOther) {
  putFragments(cold, kSealed);
  putReplicas(cold, kAfterTag);
  refuse(3, Call::REMOVE, Errno::IO);
  auto found = reconcile();
  EXPECT_TRUE(found.hasFailed && found.isInUse && found.hasLeftovers);
  EXPECT_EQ(holders(cold), Nodes{3});
}

TEST_F(FragmentDeletion, Z2ADecisionOfAnEarlierEpochDeletesNothing) {
  putFragments(cold, kSealed);
  putReplicas(cold, kAfterTag);
  for (auto call : {Call::SYNC_CHAIN, Call::REMOVE}) {
    hold(call, {2, 3, 4, 5});
    auto running = begin(reconciling());
    publish();
    answerAll();
    EXPECT_TRUE(wait(kj::mv(running)).hasFailed);
    EXPECT_EQ(holders(cold), all);
  }
}

TEST_F(FragmentDeletion, Z2ARemovalNamesTheEpochInWhichTheBlockWasSeen) {
  putFragments(cold, kSealed);
  fates[kBlock] = BlockFate::FREED;
  hold(Call::LIST, {3});
  auto running = begin(reconciling());
  publish();
  answerAll();
  EXPECT_TRUE(wait(kj::mv(running)).hasFailed);
  EXPECT_EQ(holders(cold), all);
}

TEST_F(FragmentDeletion, OnlyAHeadWithItsLeaseAndACommittedBlockActs) {
  auto expectUnknown = [this](uint32_t node) {
    auto found = wait(reconciling(kBlock, node));
    EXPECT_TRUE(found.hasFailed && found.isInUse && found.incomplete.all());
    EXPECT_TRUE(found.mayLackManifests && found.mayHaveOldSeals);
    EXPECT_EQ(takeCalls(Call::LIST), Nodes());
  };
  putFragments(cold, kSealed);
  install(kBlock, {.at = kAfterTag, .committed = false, .length = kLength}, cold.bytes);
  expectUnknown(1);
  putReplicas(cold, kAfterTag);
  expectUnknown(2);
  at(1).keeper.loseRight();
  expectUnknown(1);
  EXPECT_EQ(holders(cold), all);
}

TEST_F(FragmentDeletion, TheFragmentsOfAnEncodingUnderWayAreNotTakenForAbandoned) {
  putReplicas(cold, kBeforeTag);
  hold(Call::PUT, {5});
  auto encoding = begin(head().converter.encode(kBlock, kBeforeTag, kCode));
  ASSERT_EQ(holders(cold), (Nodes{3, 4}));
  auto running = begin(reconciling());
  EXPECT_EQ(holders(cold), (Nodes{3, 4}));
  answerAll();
  EXPECT_EQ(wait(kj::mv(encoding)), Errno::OK);
  wait(kj::mv(running));
  EXPECT_TRUE(hasManifest(cold));
  EXPECT_EQ(sealedHolders(cold), all);
}

}  // namespace
}  // namespace dfs::cold_test
