// BlockConverter, and the ChainUpdater below it.
//
// Method: a 2+1 stripe on stores 3 to 5. No reconciliation follows a conversion unless a test
// starts the monitor, so the state between the steps can be seen.

#include "storaged/cold/block_converter.h"

#include "tests/support/storaged/cold_fixture.h"

namespace dfs::cold_test {
namespace {

class BlockEncoding : public ColdFixture {
 protected:
  static constexpr BlockVersion kWritten{5, 2};

  BlockEncoding() {
    addStripe(kCode);
    putReplicas(cold, kWritten);
  }
  Task<Errno> encoding() { return head().converter.encode(kBlock, kWritten, kCode); }
  bool isSuitable(BlockId block = kBlock) { return wait(head().converter.isSuitable(block)); }
  void shareUnits() {
    BlockWrite clone{.block = BlockId(kChain, 6), .at = {5, 1}, .base = kBlock};
    ASSERT_EQ(wait(at(1).store->apply(clone)), Errno::OK);
  }
};

TEST_F(BlockEncoding, Z4TheManifestReplacesTheReplicasAndTheFragmentsAreSealed) {
  startMonitor();
  EXPECT_EQ(wait(encoding()), Errno::OK);
  EXPECT_TRUE(hasManifest(cold) && isSynced());
  EXPECT_EQ(sealedHolders(cold), (Nodes{3, 4, 5}));
  for (uint32_t node : {3, 4, 5}) EXPECT_TRUE(hasIntactFragment(node, cold));
  for (uint32_t node : {1, 2})
    EXPECT_TRUE(stateAt(node).at == kTag && stateAt(node).request == kLastWrite);  // Z1
  EXPECT_EQ(head().converter.encodedBlocks(), 1U);
}

TEST_F(BlockEncoding, Z4TheReplicasAreSyncedFirstAndStayUntilAllFragmentsAre) {
  refuse(2, Call::SYNC_CHAIN);
  EXPECT_EQ(wait(encoding()), Errno::AGAIN);
  EXPECT_EQ(takeCalls(Call::PUT), Nodes());
  answerAll();
  hold(Call::PUT, {5});
  auto running = begin(encoding());
  EXPECT_TRUE(isSynced() && hasReplicas(cold, kWritten));
  answerAll();
  EXPECT_EQ(wait(kj::mv(running)), Errno::OK);
  for (uint32_t node : {3, 4, 5})
    EXPECT_FALSE(at(node).store->unsynced(fragmentAt(node, cold).value().key));
  EXPECT_EQ(sealedHolders(cold), Nodes());
}

TEST_F(BlockEncoding, Z4AWriteDuringTheEncodingIsNotOverwritten) {
  const Encoding written({9, 3});
  hold(Call::PUT, {5});
  auto running = begin(encoding());
  putReplicas(written, {9, 3});
  answerAll();
  EXPECT_EQ(wait(kj::mv(running)), Errno::STALE);
  EXPECT_TRUE(hasReplicas(written, {9, 3}));
  EXPECT_EQ(head().converter.encodedBlocks(), 0U);
}

TEST_F(BlockEncoding, Z4ACloneDuringTheEncodingKeepsTheReplicas) {
  hold(Call::PUT, {5});
  auto running = begin(encoding());
  shareUnits();
  answerAll();
  EXPECT_EQ(wait(kj::mv(running)), Errno::BUSY);
  EXPECT_TRUE(hasReplicas(cold, kWritten));
}

TEST_F(BlockEncoding, Z4AFailedAttemptLeavesTheReplicasAndNoFragment) {
  startMonitor();
  refuse(4, Call::PUT, Errno::NO_SPACE);
  EXPECT_EQ(wait(encoding()), Errno::NO_SPACE);
  EXPECT_TRUE(hasReplicas(cold, following(kTag)));
  EXPECT_EQ(holders(cold), Nodes());
}

TEST_F(BlockEncoding, Z4ItNeedsTheWholeChainAndAnOpenStripeWithAllTargets) {
  const std::function<void()> obstacles[] = {
      [&]() { chain.members[1].state = MemberState::OFFLINE; },
      [&]() { chain.replicas = 3; },
      [&]() { view.nodes[NodeId(5)].online = false; },
      [&]() { stripe().members.pop_back(); },
      [&]() { stripe().isClosed = true; },
      [&]() { stripe().manifestsLostAt = 3; },
      [&]() { chain.stripes.clear(); },
  };
  auto healthy = chain;
  for (const auto& obstacle : obstacles) {
    obstacle();
    publish();
    EXPECT_EQ(wait(encoding()), Errno::AGAIN) << &obstacle - obstacles;
    healthy.epoch = chain.epoch;
    chain = healthy;
    setOnline(5, true);
  }
  EXPECT_EQ(takeCalls(Call::PUT), Nodes());
  addTarget(6, 1);
  setOnline(4, false);  // a source is not needed
  EXPECT_EQ(wait(encoding()), Errno::OK);
  EXPECT_EQ(holders(cold), (Nodes{3, 5, 6}));
}

TEST_F(BlockEncoding, Z3OnlyTheHeadConvertsAndOnlyTheVersionThatWasChosen) {
  EXPECT_EQ(wait(at(2).cold.converter.encode(kBlock, kWritten, kCode)), Errno::WRONG_EPOCH);
  EXPECT_EQ(wait(head().converter.encode(kBlock, {5, 1}, kCode)), Errno::STALE);
  putManifest(cold);
  EXPECT_EQ(wait(head().converter.encode(kBlock, kTag, kCode)), Errno::STALE);
  EXPECT_EQ(takeCalls(Call::PUT), Nodes());
}

TEST_F(BlockEncoding, Z3AbsentSparseAndSharedBlocksAreUnsuitable) {
  EXPECT_FALSE(isSuitable(BlockId(kChain, 99)));
  for (uint32_t written : {1, 2}) {
    auto bytes = cold.bytes.substr(0, written * kUnitBytes);
    bytes.resize(kLength);
    putReplicas(Encoding(bytes, kTag, kCode, kBlock), kWritten);
    EXPECT_EQ(isSuitable(), written == 2);
  }
  shareUnits();
  EXPECT_FALSE(isSuitable());
  EXPECT_EQ(wait(encoding()), Errno::STALE);
}

TEST_F(BlockEncoding, Z3ADamagedReplicaIsRepairedInsteadOfEncoded) {
  damageUnit(1, kBlock, 2);
  EXPECT_EQ(wait(encoding()), Errno::STALE);
  EXPECT_FALSE(isSuitable());
  EXPECT_EQ(takeCalls(Call::PUT), Nodes());
  world.pass(1000);
  EXPECT_EQ(wait(encoding()), Errno::OK);
  EXPECT_TRUE(hasManifest(cold));
}

TEST_F(BlockEncoding, AFragmentOfLostUpdatesBlocksFurtherAttemptsUntilTheNextWrite) {
  const Encoding later({7, 1});
  putFragments(later, kUnsealed, {4});
  EXPECT_EQ(wait(encoding()), Errno::EXIST);
  EXPECT_EQ(holders(later), Nodes{4});
  EXPECT_FALSE(isSuitable());
  putReplicas(cold, {9, 3});
  EXPECT_TRUE(isSuitable());
}

class ChainUpdates : public BlockEncoding {
 protected:
  ChainUpdater& updater() { return head().updater; }
  ChainUpdater::Seen look() { return *wait(updater().look(kBlock)); }
  void expectAllRefused(const ChainUpdater::Seen& seen, Errno err) {
    BlockBytes bytes{0, kj::heapArray(asBytes(cold.bytes))};
    EXPECT_EQ(wait(updater().makeCold(seen, cold.manifest)), err);
    EXPECT_EQ(wait(updater().makeReplicas(seen, kj::mv(bytes))), err);
    EXPECT_EQ(wait(updater().raiseVersion(seen)), err);
  }
};

TEST_F(ChainUpdates, Z4NoneIsMadeOnceVersionManifestOrEpochHasChanged) {
  putManifest(cold);
  auto seen = look();
  EXPECT_EQ(wait(updater().raiseVersion(seen)), Errno::OK);
  expectAllRefused(seen, Errno::STALE);
  putReplicas(cold, kTag);
  expectAllRefused(seen, Errno::STALE);
  putManifest(cold);
  publish();
  expectAllRefused(seen, Errno::WRONG_EPOCH);
  EXPECT_EQ(wait(updater().sync(seen)), Errno::WRONG_EPOCH);
  EXPECT_EQ(stateAt(1).at, kTag);
}

TEST_F(ChainUpdates, AHeadThatLeavesTheChainDuringAnUpdateDoesNotCommitIt) {
  world.network.cut(nameOf(1), nameOf(2));
  auto running = begin(updater().makeCold(look(), cold.manifest));
  chain.members = {chain.members[1], {NodeId(1), MemberState::OFFLINE}};
  publish();
  EXPECT_EQ(wait(kj::mv(running)), Errno::WRONG_EPOCH);
  EXPECT_FALSE(stateAt(1).committed);
}

TEST_F(ChainUpdates, ASyncReachesTheServingMembersAndNoOther) {
  EXPECT_EQ(wait(updater().sync(look())), Errno::OK);
  EXPECT_EQ(takeCalls(Call::SYNC_CHAIN), (Nodes{1, 2}));
  EXPECT_TRUE(isSynced());
  setSecondMember(MemberState::OFFLINE);
  EXPECT_EQ(wait(updater().sync(look())), Errno::OK);
  EXPECT_EQ(takeCalls(Call::SYNC_CHAIN), Nodes{1});
}

class BlockRestoring : public ColdFixture {
 protected:
  using Losses = BlockConverter::Losses;
  static constexpr BlockVersion kRestored{5, 4};

  BlockRestoring() { addStripe(kCode); }
  Task<Errno> restoring(Losses losses = Losses::REFUSED) {
    return head().converter.restore(kBlock, kTag, kBlockBytes, losses);
  }
  std::set<NodeId> blockers() {
    return head().monitor.stateOf({kChain, kCode}).report(kCode).blockers;
  }
};

TEST_F(BlockRestoring, Z6TheReplicasReturnWithTheirHolesAndTheFragmentsAreLeftUnsealed) {
  auto bytes = cold.bytes;
  bytes.replace(kUnitBytes, kUnitBytes, kUnitBytes, '\0');
  const Encoding sparse(bytes, kTag, kCode, kBlock);
  putCold(sparse);
  EXPECT_EQ(wait(restoring()), Errno::OK);
  EXPECT_TRUE(hasReplicas(sparse, kRestored));
  EXPECT_EQ(at(2).store->allocated(kBlock), sparse.manifest.allocated);
  EXPECT_EQ(stateAt(2).request, kLastWrite);
  EXPECT_EQ(holders(sparse), (Nodes{3, 4, 5}));
  EXPECT_LT(sealedHolders(sparse).size(), kCode.data);
  EXPECT_EQ(wait(restoring()), Errno::STALE);
  EXPECT_EQ(head().converter.restoredBlocks(), 1U);
}

TEST_F(BlockRestoring, Z9TheManifestStaysWhileKSealsMayRemain) {
  putCold(cold);
  refuse(4, Call::SEAL);
  refuse(5, Call::SEAL);
  EXPECT_EQ(wait(restoring()), Errno::AGAIN);
  EXPECT_TRUE(hasManifest(cold));
  EXPECT_EQ(blockers(), (std::set{NodeId(4), NodeId(5)}));
  markStale(5);
  EXPECT_EQ(wait(restoring()), Errno::OK);
}

TEST_F(BlockRestoring, Z9ASealAtASourceCountsForItsPosition) {
  addTarget(6, 1);
  putCold(cold);
  refuse(4, Call::SEAL);
  refuse(5, Call::SEAL);
  EXPECT_EQ(wait(restoring()), Errno::AGAIN);
  answerAll();
  refuse(4, Call::SEAL);
  refuse(6, Call::SEAL);
  EXPECT_EQ(wait(restoring()), Errno::OK);
}

TEST_F(BlockRestoring, Z6ItWaitsWithoutTheBlocksLockAndOnlyForTheMembersThatItNeeds) {
  putCold(cold);
  hold(Call::SEAL, {4, 5});
  auto running = begin(restoring());
  EXPECT_TRUE(hasManifest(cold));
  EXPECT_TRUE(at(1).locks.tryExclusive(kBlock) != nullptr);
  resume(4);
  world.pass(200);
  EXPECT_TRUE(hasReplicas(cold, kRestored));
  EXPECT_EQ(sealedHolders(cold), Nodes{5});
}

TEST_F(BlockRestoring, Z6WithoutRoomOnEveryMemberNothingIsReadOrUnsealed) {
  putCold(cold);
  leaveFree(2, at(2).store->reserveBytes());
  EXPECT_EQ(wait(restoring()), Errno::NO_SPACE);
  EXPECT_EQ(takeCalls(Call::READ), Nodes());
  EXPECT_EQ(sealedHolders(cold), (Nodes{3, 4, 5}));
}

TEST_F(BlockRestoring, Z6UndecodableChunksBecomeLostUnitsOnlyIfThatIsAccepted) {
  putCold(cold, {3});
  EXPECT_EQ(wait(restoring()), Errno::NO_BLOCK);
  setOnline(4, false);
  EXPECT_EQ(wait(restoring(Losses::ACCEPTED)), Errno::AGAIN);
  EXPECT_TRUE(hasManifest(cold));
  EXPECT_EQ(sealedHolders(cold), Nodes{3});
  setOnline(4, true);
  EXPECT_EQ(wait(restoring(Losses::ACCEPTED)), Errno::OK);
  for (uint32_t node : {1, 2}) {
    EXPECT_EQ(at(node).store->lost(kBlock), unitRange(2, 4));
    EXPECT_TRUE(at(node).bad.all().contains(kBlock));
    EXPECT_TRUE(asText(wait(at(node).store->read(kBlock, 0, 2 * kUnitBytes))->data) ==
                cold.fragments[0]);
  }
}

TEST_F(BlockRestoring, Z6LossesAreNeverAcceptedForABlockFromBeforeAMetadataRestore) {
  putCold(cold, {3});
  restoreMetadata();
  EXPECT_EQ(wait(restoring(Losses::ACCEPTED)), Errno::NO_BLOCK);
  EXPECT_TRUE(hasManifest(cold));
}

TEST_F(BlockRestoring, Z6ATrimRestoresWhatRemainsAndOnlyIfThatSavesSpace) {
  auto trim = [this](uint32_t length) { return wait(head().converter.trim(kBlock, kTag, length)); };
  putCold(cold, {3});
  EXPECT_EQ(trim(3 * kUnitBytes), Errno::OK);  // two such replicas are as large as the fragments
  EXPECT_EQ(trim(3 * kUnitBytes - 1), Errno::CORRUPT);
  EXPECT_TRUE(hasManifest(cold));
  EXPECT_EQ(trim(5000), Errno::OK);
  EXPECT_TRUE(hasReplicas(Encoding(cold.bytes.substr(0, 5000), kTag, kCode, kBlock), kRestored));
  EXPECT_EQ(trim(10), Errno::STALE);
}

}  // namespace
}  // namespace dfs::cold_test
