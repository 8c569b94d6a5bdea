// Members that go, come back and fail; fences; what health says of it.

#include "tests/support/nameserver/test_cluster.h"

namespace dfs {
namespace {

using namespace cluster_test;

TEST(Cluster, ASilentDaemonLeavesItsChainsAndComesBackThroughSyncing) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  auto puts = t.state.putChains;
  t.daemons[1].running = false;
  t.run(kNodeSilentMs - 400);
  EXPECT_EQ(t.count(1, MemberState::SERVING), kChainsPerNode);
  t.run(800);
  EXPECT_EQ(t.count(1, MemberState::OFFLINE), kChainsPerNode);
  EXPECT_EQ(t.state.putChains, puts + 1);  // one command for all
  EXPECT_TRUE(t.says("STORE_DOWN"));
  t.daemons[1].running = true;
  t.beatAll();
  EXPECT_EQ(t.daemons[1].lastBeat, Errno::STALE);
  EXPECT_EQ(t.enroll(1), Errno::OK);
  t.run(2000);
  EXPECT_TRUE(t.allServing());
  EXPECT_TRUE(t.cluster->health().empty());
}

TEST(Cluster, H2AStoreThatIsAwayForTooLongIsReplacedAndDoesNoHarmWhenItReturns) {
  TestCluster t(3);
  t.state.settings.replicas = 2;
  t.state.now.version += 1;
  for (uint64_t n : {1, 2, 3}) t.enroll(n);
  t.run(1000);
  auto chains = t.state.now.chains.size();
  t.daemons[1].running = false;
  t.run(50'000);
  EXPECT_GT(t.count(1, MemberState::OFFLINE), 0u);
  auto said = t.cluster->health()[0].doing;
  EXPECT_NE(said.find("its replicas are rebuilt on other stores"), std::string::npos) << said;
  t.run(40'000);
  EXPECT_EQ(t.count(1, MemberState::OFFLINE), 0u);
  EXPECT_TRUE(t.allServing());
  for (auto& [id, chain] : t.state.now.chains) EXPECT_EQ(chain.members.size(), 2u);
  EXPECT_EQ(t.state.now.chains.size(), chains);
  EXPECT_EQ(t.enroll(1), Errno::OK);
  t.run(30'000);
  EXPECT_TRUE(t.allServing());
  EXPECT_GE(t.count(1, MemberState::SERVING), kChainsPerNode / 2);  // in place of others
  EXPECT_EQ(t.state.now.chains.size(), chains);
  for (auto& [id, chain] : t.state.now.chains) EXPECT_EQ(chain.members.size(), 2u);
  EXPECT_TRUE(t.cluster->health().empty());
}

TEST(Cluster, AfterAStartNobodySaysThatAllIsWellBeforeEachStoreHasSpoken) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.start();
  EXPECT_TRUE(t.says("STORE_UNHEARD"));
  t.enroll(1);
  t.run(500);
  EXPECT_TRUE(t.says("STORE_UNHEARD"));
  t.enroll(2);
  t.run(2000);
  EXPECT_TRUE(t.cluster->health().empty());
}

TEST(Cluster, HealthWarnsAsSoonAsAStoreDisconnects) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.daemons[1].running = false;
  t.daemons[1].registration = nullptr;
  t.run(10);
  EXPECT_TRUE(t.says("STORE_UNHEARD"));
  t.enroll(1);
  t.run(2000);
  EXPECT_TRUE(t.cluster->health().empty());
}

TEST(Cluster, ABrokenStoreLeavesAtOnce) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.daemons[1].broken = "EIO";
  t.run(400);
  EXPECT_EQ(t.count(1, MemberState::OFFLINE), kChainsPerNode);
  EXPECT_TRUE(t.says("STORE_BROKEN"));
}

TEST(Cluster, BadCopiesAreToldAndThatAllAreBadIsCritical) {
  using Bad = std::map<uint64_t, bool>;
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.daemons[1].bad = Bad{{7, false}};
  t.run(400);
  ASSERT_EQ(t.cluster->health().size(), 1u);
  auto s = t.cluster->health()[0];
  EXPECT_EQ(s.code, "BLOCKS_BAD");
  EXPECT_FALSE(s.critical);
  EXPECT_EQ(s.what, "1 block has a replica that fails its checksums (host1)");
  // Both tell of block 7, which is one block.
  t.daemons[1].bad = Bad{{7, true}, {8, true}};
  t.daemons[2].bad = Bad{{7, true}};
  t.run(400);
  ASSERT_EQ(t.cluster->health().size(), 1u);
  s = t.cluster->health()[0];
  EXPECT_EQ(s.code, "BLOCKS_LOST");
  EXPECT_TRUE(s.critical);
  EXPECT_EQ(s.what, "2 blocks are lost: no replica of them matches its checksums (host1, host2)");
  t.daemons[1].bad = t.daemons[2].bad = Bad();
  t.run(400);
  EXPECT_TRUE(t.cluster->health().empty());
}

TEST(Cluster, ARestartMovesEveryEpochBeforeItIsAnswered) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  auto before = t.state.now;
  t.restart(1);
  for (auto& [id, chain] : before.chains) EXPECT_GT(t.state.now.chains[id].epoch, chain.epoch);
  t.run(1000);
  EXPECT_TRUE(t.allServing());
}

TEST(Cluster, ANewLeaderChangesNothingForDaemonsThatSimplyComeBack) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.start();
  auto version = t.state.now.version;
  t.enroll(1);
  t.run(3000);
  t.enroll(2);
  t.run(kNodesSettleMs + 1000);
  EXPECT_EQ(t.state.now.version, version);
  EXPECT_TRUE(t.allServing());
}

TEST(Cluster, AfterAStartRoomIsToldWhenAllHaveRegisteredOrAfterAWhile) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  EXPECT_TRUE(t.cluster->space({}).settled);
  t.daemons[2].running = false;
  t.start();
  t.restart(1);
  EXPECT_FALSE(t.cluster->space({}).settled);
  t.run(kSpaceSettleMs + 100);
  EXPECT_TRUE(t.cluster->space({}).settled);
  EXPECT_GT(t.cluster->space({}).bytes, 0u);
}

TEST(Cluster, RoomIsNotToldWithoutAStoreWhoseChainsHaveMovedBeforeItRegistered) {
  TestCluster t(3);
  t.state.settings.replicas = 3;
  for (uint64_t n : {1, 2, 3}) t.enroll(n);
  t.run(1000);
  t.daemons[3].running = false;
  t.start();
  t.enroll(1);
  t.restart(2);
  EXPECT_FALSE(t.cluster->space({}).settled);
}

TEST(Cluster, AfterAStartSilenceCountsOnlyAfterTheSettleTime) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.daemons[2].running = false;
  t.start();
  t.restart(1);
  t.run(kNodesSettleMs - 1000);
  EXPECT_EQ(t.count(1, MemberState::LAST_SERVING), kChainsPerNode);  // 2 may hold more
  EXPECT_TRUE(t.says("CHAINS_WAITING"));
  t.run(2000);
  EXPECT_EQ(t.count(1, MemberState::SERVING), kChainsPerNode);
  EXPECT_EQ(t.count(2, MemberState::OFFLINE), kChainsPerNode);
}

TEST(Cluster, WhenAllRestartTheStoreThatKeptItsMemoryServesUnbroken) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.start();
  t.restart(1, true);
  t.restart(2, false);
  t.run(200);
  for (auto& [id, chain] : t.state.now.chains) {
    EXPECT_EQ(chain.members[0], (ChainMember{NodeId(2), MemberState::SERVING, 1}));
  }
  t.run(2000);
  EXPECT_TRUE(t.allServing());
}

TEST(Cluster, AFenceWaitsForEveryDaemonOrUntilItsChainsHaveMovedOn) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.daemons[1].settles = false;
  t.state.now.version += 1;
  t.cluster->viewMayHaveChanged();
  auto version = t.state.now.version;
  bool done = false;
  auto fence = t.cluster->settled(version).then([&]() { done = true; }).eagerlyEvaluate(nullptr);
  t.run(2000);
  EXPECT_FALSE(done);
  EXPECT_NE(t.cluster->unsettledBecause(version), "");
  t.daemons[1].running = false;
  t.run(2000);
  EXPECT_FALSE(done);
  t.run(2000);
  EXPECT_TRUE(done);
}

TEST(Cluster, AFenceOverASilentDaemonWaitsUntilTheOthersInstalledThatItLeft) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.daemons[1].running = false;
  t.daemons[2].installs = false;
  t.run(kNodeSilentMs + 2000);
  EXPECT_EQ(t.count(1, MemberState::OFFLINE), kChainsPerNode);
  EXPECT_NE(t.cluster->unsettledBecause(t.state.now.version), "");
  t.daemons[2].installs = true;
  t.run(400);
  EXPECT_EQ(t.cluster->unsettledBecause(t.state.now.version), "");
}

TEST(Cluster, ABeatIsAnsweredOnlyUnderAConfirmedLead) {
  TestCluster t;
  t.enroll(1);
  t.run(400);
  t.state.confirmsHang = true;
  auto request = KJ_ASSERT_NONNULL(t.daemons[1].registration).beatRequest();
  auto answer = request.send();
  t.world.pass(1000);
  EXPECT_FALSE(answer.poll(t.world.scope));
}

TEST(Cluster, AFullStoreTakesNoNewBlocks) {
  TestCluster t;
  t.enroll(1);
  t.run(400);
  t.daemons[1].freeMib = 13;
  t.run(400);
  EXPECT_EQ(t.cluster->place({}, FileSize::LARGE, 1).err(), Errno::NO_SPACE);
  EXPECT_TRUE(t.says("STORE_FULL"));
}

TEST(Epochs, ABackupLeavesTheEpochOfAChainThatResyncs) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  auto &resyncing = t.state.now.chains.at(ChainId(1)), &other = t.state.now.chains.at(ChainId(2));
  resyncing.members.back().state = MemberState::SYNCING;
  t.state.now.version += 1;
  auto before = std::pair(resyncing.epoch, other.epoch);
  t.cluster->advanceEpochs(EpochScope::EXCEPT_RESYNCING).wait(t.world.scope);
  EXPECT_EQ(resyncing.epoch, before.first);
  EXPECT_GT(other.epoch, before.second);
  // The removal of a snapshot needs all chains, also if it comes together with a backup.
  auto all = t.cluster->advanceEpochs(EpochScope::ALL_CHAINS);
  t.cluster->advanceEpochs(EpochScope::EXCEPT_RESYNCING).wait(t.world.scope);
  all.wait(t.world.scope);
  EXPECT_GT(resyncing.epoch, before.first);
}

}  // namespace
}  // namespace dfs
