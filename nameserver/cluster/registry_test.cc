// Who is let in.

#include "tests/support/nameserver/test_cluster.h"

namespace dfs {
namespace {

using namespace cluster_test;

TEST(Registry, ANewStoreBeyondTheLimitIsRefused) {
  TestCluster t;
  for (uint64_t n = 1; n <= kStoresMax; ++n)
    t.state.now.nodes[NodeId(n)] = {.id = NodeId(n), .uuid = {.low = n}};
  t.start();
  EXPECT_EQ(t.enroll(kStoresMax + 1), Errno::INVAL);
  EXPECT_EQ(t.enroll(kStoresMax), Errno::OK);
}

TEST(Registry, ServesOnlyWhenTheExpectedDaemonsAreIn) {
  TestCluster t(2);
  EXPECT_EQ(t.enroll(1), Errno::OK);
  t.run(1000);
  EXPECT_FALSE(t.cluster->ready());
  EXPECT_EQ(t.cluster->place({}, FileSize::LARGE, 4).err(), Errno::AGAIN);
  EXPECT_TRUE(t.says("FEW_STORES"));
  EXPECT_EQ(t.enroll(2), Errno::OK);
  t.cluster->whenReady().wait(t.world.scope);
  EXPECT_EQ(t.state.now.chains.size(), kChainsPerNode);
  auto places = t.cluster->place({}, FileSize::LARGE, 1000);
  uint32_t sum = 0;
  for (auto& [chain, blocks] : *places) sum += blocks;
  EXPECT_EQ(sum, 1000u);
  EXPECT_GT((*places).size(), 50u);
  EXPECT_TRUE(t.cluster->health().empty());
}

TEST(Registry, RefusesStrangersAndASecondDaemonOnTheSameStore) {
  TestCluster t;
  t.daemons[1].clusterHigh = 99;
  EXPECT_EQ(t.enroll(1), Errno::WRONG_CLUSTER);
  t.daemons[1].clusterHigh = 0;
  t.daemons[1].incarnation = 5;
  EXPECT_EQ(t.enroll(1), Errno::OK);
  t.daemons[2].uuid = 1;
  t.daemons[2].incarnation = 4;
  EXPECT_EQ(t.enroll(2), Errno::REFUSED);
  t.daemons[2].incarnation = 5;
  EXPECT_EQ(t.enroll(2), Errno::REFUSED);
}

TEST(Registry, OfSimultaneousRegistrationsOfOneStartTheLastWins) {
  // In several rounds, so that the allocator reuses its memory in another order.
  TestCluster t;
  for (int round = 0; round < 4; ++round) {
    std::vector<capnp::RemotePromise<schema::Registry::RegisterResults>> calls;
    while (calls.size() < 3) calls.push_back(t.registerRequest(1).send());
    EXPECT_EQ(calls[0].wait(t.world.scope).getErr(), Errno::STALE);
    EXPECT_EQ(calls[1].wait(t.world.scope).getErr(), Errno::STALE);
    EXPECT_EQ(calls[2].wait(t.world.scope).getErr(), Errno::OK);
  }
}

TEST(Registry, AStoreBeginsOnlyWhereNoneIsMissing) {
  TestCluster t(2);
  auto mayBegin = [&](const char* name, const char* host) {
    auto request = t.cluster->registry(Origin::HERE).newStoreRequest();
    request.setName(name);
    request.setHost(host);
    request.setWord("touch /s/new-store");
    return request.send().wait(t.world.scope).getErr();
  };
  EXPECT_EQ(mayBegin("host1", "host1"), Errno::OK);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  EXPECT_EQ(mayBegin("host1", "host1"), Errno::OK);  // beside one that is at work
  t.daemons[1].running = false;
  t.run(kNodeSilentMs + 1000);
  EXPECT_FALSE(t.says("STORE_EMPTY"));
  EXPECT_EQ(mayBegin("host1", "host1"), Errno::EXIST);
  EXPECT_EQ(mayBegin("host1", "host3"), Errno::OK);  // a new machine
  EXPECT_EQ(mayBegin("host3", "host1"), Errno::OK);
  EXPECT_TRUE(t.says("STORE_EMPTY"));
  EXPECT_FALSE(t.says("STORE_DOWN"));
  t.start();
  EXPECT_EQ(mayBegin("host1", "host1"), Errno::EXIST);
  EXPECT_EQ(t.enroll(1), Errno::OK);
  t.run(1000);
  EXPECT_FALSE(t.says("STORE_EMPTY"));
  t.daemons[3].host = "host1";
  t.enroll(3);
  t.daemons[1].running = false;
  t.run(kNodeSilentMs + 1000);
  EXPECT_EQ(mayBegin("host1", "host1"), Errno::EXIST);  // though a namesake is at work
}

TEST(Registry, RefusesADaemonThatSpeaksANewerVersion) {
  TestCluster t;
  t.daemons[1].version = 2;
  EXPECT_EQ(t.enroll(1), Errno::REFUSED);
  t.daemons[1].version = 1;
  EXPECT_EQ(t.enroll(1), Errno::OK);
}

TEST(Registry, N7AcceptsAStoreOfThePreviousReleaseAndRefusesAnOlderOne) {
  TestCluster t;
  auto enroll = [&t](uint32_t release, bool comparesLate) {
    auto request = t.registerRequest(1);
    request.getNode().setName("store1");
    request.setRelease(release);
    request.setComparesLate(comparesLate);
    return request.send().wait(t.world.scope);
  };
  auto older = enroll(0, false);
  EXPECT_EQ(older.getErr(), Errno::REFUSED);
  std::string why = older.getWhy().cStr();
  EXPECT_TRUE(why.starts_with("store1 runs a dfs-storaged older than 0.12.0")) << why;
  EXPECT_TRUE(t.state.now.nodes.empty());
  EXPECT_EQ(enroll(0, true).getErr(), Errno::OK);
  EXPECT_EQ(enroll(kRelease + 1, false).getErr(), Errno::OK) << "the next release sends no flag";
}

TEST(Registry, N6ADaemonThatHasSeenMoreIsHeardBeforeAnybodyIsServed) {
  TestCluster t(2);
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.start(2);
  auto witnessed = t.cluster->witnessed();
  auto outrun = t.cluster->outrun();
  EXPECT_EQ(t.enroll(1), Errno::OK);
  t.run(1000);
  EXPECT_FALSE(witnessed.poll(t.world.scope));
  t.daemons[2].heard = 101;
  EXPECT_EQ(t.enroll(2), Errno::AGAIN);
  EXPECT_TRUE(outrun.poll(t.world.scope));
  t.daemons[2].heard = 100;
  EXPECT_EQ(t.enroll(2), Errno::OK);
  t.run(1000);
  EXPECT_TRUE(witnessed.poll(t.world.scope));
  // One that stays away is not waited for longer than its silence takes to count.
  t.start(2);
  witnessed = t.cluster->witnessed();
  EXPECT_EQ(t.enroll(1), Errno::OK);
  t.daemons[2].running = false;
  t.run(kNodesSettleMs - 1000);
  EXPECT_FALSE(witnessed.poll(t.world.scope));
  t.run(2000);
  EXPECT_TRUE(witnessed.poll(t.world.scope));
}

TEST(Registry, N6WhatAnotherClusterHasSeenSaysNothing) {
  TestCluster t(1);
  auto outrun = t.cluster->outrun();
  t.daemons[1].clusterHigh = 99;
  t.daemons[1].heard = 1000;
  EXPECT_EQ(t.enroll(1), Errno::WRONG_CLUSTER);
  EXPECT_FALSE(outrun.poll(t.world.scope));
}

TEST(Registry, AnOlderDiskIsLetInOnlyWhenNoChainNeedsTheNewerOne) {
  TestCluster t(2);
  t.daemons[1].incarnation = t.daemons[2].incarnation = 10;
  t.enroll(1);
  t.enroll(2);
  t.run(1000);
  t.start();  // everything has lost its power
  t.daemons[1].incarnation = t.daemons[2].incarnation = 20;
  t.daemons[1].diskSaw = {9};
  t.daemons[2].diskSaw = {9, 10};  // the answer to the registration of 10 was lost
  EXPECT_EQ(t.enroll(1), Errno::REFUSED);
  t.daemons[1].incarnation = 21;
  t.daemons[1].diskSaw = {9, 20};
  EXPECT_EQ(t.enroll(1), Errno::REFUSED);
  EXPECT_EQ(t.count(1, MemberState::LAST_SERVING), kChainsPerNode);
  EXPECT_TRUE(t.says("STORE_DISK_OLDER"));
  EXPECT_EQ(t.enroll(2), Errno::OK);
  EXPECT_EQ(t.count(2, MemberState::SERVING), kChainsPerNode);
  EXPECT_EQ(t.enroll(1), Errno::OK);
  EXPECT_EQ(t.count(1, MemberState::SERVING), 0u);
  t.run(2000);
  EXPECT_TRUE(t.allServing());
  EXPECT_FALSE(t.says("STORE_DISK_OLDER"));
  // Its next start finds on it what the record says.
  t.daemons[1].diskSaw = {21};
  t.restart(1);
}

TEST(Registry, ACutOffRegistryRefusesAndHarmsNobody) {
  TestCluster t;
  t.enroll(1);
  auto registry = t.cluster->registry(Origin::HERE);
  t.cluster = nullptr;
  t.beatAll();
  EXPECT_EQ(t.daemons[1].lastBeat, Errno::NOT_LEADER);
  EXPECT_EQ(registry.viewRequest().send().wait(t.world.scope).getErr(), Errno::NOT_LEADER);
}

}  // namespace
}  // namespace dfs
