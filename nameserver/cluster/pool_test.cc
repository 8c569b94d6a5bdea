// Method: two pools, of one and of three replicas, on the same four stores.

#include "nameserver/cluster/pool.h"

#include "common/cluster/moment.h"
#include "tests/support/nameserver/test_cluster.h"

namespace dfs {
namespace {

struct TwoPools : cluster_test::TestCluster {
  static constexpr PoolId kSingle = kDefaultPool, kTriple{1};

  TwoPools() : TestCluster(4) {
    state.replicas = {1, 3};
    for (uint64_t n : {1, 2, 3, 4}) enroll(n);
    run(1000);
  }
  std::vector<ChainInfo> chainsOf(PoolId id) {
    std::vector<ChainInfo> chains;
    auto pool = cluster->pool(id);
    for (auto& entry : state.now.chains) {
      if (pool.owns(entry.first)) chains.push_back(entry.second);
    }
    return chains;
  }
  bool isComplete(PoolId id, size_t replicas) {
    return std::ranges::all_of(chainsOf(id), [replicas](auto& chain) {
      return chain.replicas == replicas && chain.members.size() == replicas &&
             chain.servingCount() == replicas;
    });
  }
  void runUntilComplete(PoolId id, size_t replicas) {
    for (int i = 0; i < 200 && !isComplete(id, replicas); ++i) run(kBeatMs);
    EXPECT_TRUE(isComplete(id, replicas));
  }
};

TEST(Pools, EachGetsItsOwnChainsBlocksAndCapacity) {
  TwoPools t;
  for (auto [id, replicas] : {std::pair(t.kSingle, 1U), std::pair(t.kTriple, 3U)}) {
    EXPECT_TRUE(t.isComplete(id, replicas));
    EXPECT_NEAR(t.chainsOf(id).size() * replicas, 4 * kChainsPerNode, 8);
    auto places = t.cluster->place(id, 100);
    ASSERT_TRUE(places.ok());
    for (auto& place : *places) EXPECT_EQ(t.state.now.chains.at(place.first).replicas, replicas);
    EXPECT_EQ(t.cluster->space(id).bytes, (uint64_t(8000) << 20) / replicas);
  }
  auto version = t.state.now.version;
  t.run(2000);
  EXPECT_EQ(t.state.now.version, version);
  EXPECT_TRUE(t.cluster->health().empty());
}

TEST(Pools, AFullPoolDoesNotSpillIntoAnother) {
  TwoPools t;
  t.daemons[1].freeMib = t.daemons[2].freeMib = 10;
  t.run(kBeatMs);
  EXPECT_EQ(t.cluster->place(t.kTriple, 1).err(), Errno::NO_SPACE);
  EXPECT_TRUE(t.cluster->place(t.kSingle, 1).ok());
}

TEST(Pools, ANewReplicaCountLeavesTheOtherPoolAlone) {
  TwoPools t;
  auto before = t.chainsOf(t.kTriple);
  EXPECT_EQ(t.execute({{}, schema::Admin::Order::SET_REPLICAS, 0, false, false, 2}).err, Errno::OK);
  t.runUntilComplete(t.kSingle, 2);
  EXPECT_EQ(t.chainsOf(t.kTriple), before);
}

TEST(Pools, EachIsHealedToItsOwnReplicaCount) {
  TwoPools t;
  auto chains = t.state.now.chains.size();
  EXPECT_EQ(t.execute({NodeId(4), schema::Admin::Order::REMOVE, 0, true}).err, Errno::OK);
  EXPECT_FALSE(t.isComplete(t.kTriple, 3));
  t.runUntilComplete(t.kTriple, 3);
  EXPECT_TRUE(t.isComplete(t.kSingle, 1));
  EXPECT_EQ(t.count(4, MemberState::SERVING), 0U);
  EXPECT_EQ(t.state.now.chains.size(), chains);
}

TEST(Pools, AChainThatOnlyAStoreKnowsGetsTheCountOfItsPool) {
  TwoPools t;
  t.state.leap = 1;  // as after a restore
  t.state.now.version = firstAfter(1, kVersionBits);
  auto request = t.registerRequest(1);
  request.setHolds({5000, 5001});
  ASSERT_EQ(request.send().wait(t.world.scope).getErr(), Errno::OK);
  EXPECT_EQ(t.state.now.chains.at(ChainId(5000)).replicas, 1);
  EXPECT_EQ(t.state.now.chains.at(ChainId(5001)).replicas, 3);
}

TEST(Pools, AutoNeverLowersTheCountOfAChain) {
  ChainInfo triple{ChainId(1), 1, 3, {}};
  EXPECT_EQ(Pool(View(), 0).replicasFor(triple), 3);
  EXPECT_EQ(Pool(View(), 2).replicasFor(triple), 2);
}

}  // namespace
}  // namespace dfs
