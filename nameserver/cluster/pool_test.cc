// Method: the controller with daemons of both classes. Daemon n is on host (n + 1) / 2, and an SSD if n is odd.

#include "nameserver/cluster/pool.h"

#include "common/cluster/versions.h"
#include "nameserver/cluster/chain_maker.h"
#include "nameserver/cluster/class_assignment.h"
#include "tests/support/nameserver/test_cluster.h"

namespace dfs {
namespace {

struct Hybrid : cluster_test::TestCluster {
  using Order = schema::Admin::Order;
  using Classes = std::set<StorageClass>;
  static constexpr auto kAuto = StorageClass::ANY, kSsd = StorageClass::SSD,
                        kHdd = StorageClass::HDD;

  explicit Hybrid(uint32_t stores = 6, PoolSettings settings = {2, true}) : TestCluster(stores) {
    configure(kj::mv(settings));
    for (uint64_t n = 1; n <= stores; ++n) add(n);
    run(1000);
  }
  void configure(PoolSettings settings) {
    state.settings = kj::mv(settings);
    state.now.version += 1;
  }
  void add(uint64_t n) {
    daemons[n].host = "host" + std::to_string((n + 1) / 2);
    daemons[n].storageClass = n % 2 == 1 ? kSsd : kHdd;
    enroll(n);
  }
  void settle() {
    for (uint64_t version = 0, rounds = 0; version != state.now.version; ++rounds) {
      ASSERT_LT(rounds, 100U);
      version = state.now.version;
      run(2000);
    }
  }
  void setFreeMib(StorageClass storageClass, uint64_t mib) {
    for (auto& [n, daemon] : daemons) {
      if (daemon.storageClass == storageClass) daemon.freeMib = mib;
    }
    run(kBeatMs);
  }
  Classes classesOf(FileSize size, StoragePolicy policy = {}) {
    // Of the stores that new blocks go to, each of which gets the replicas that it should.
    Classes classes;
    auto places = cluster->place(policy, size, 500);
    if (!places.ok()) return classes;
    for (auto [id, count] : *places) {
      auto& chain = state.now.chains.at(id);
      EXPECT_EQ(chain.members.size(),
                policy.replicas == 0 ? state.settings.replicas : policy.replicas);
      for (auto& m : chain.members) classes.insert(state.now.nodes.at(m.node).storageClass);
    }
    return classes;
  }
  void expectSplit() {
    EXPECT_EQ(classesOf(FileSize::SMALL), Classes{kSsd});
    EXPECT_EQ(classesOf(FileSize::LARGE), Classes{kHdd});
  }
  std::vector<ChainInfo> chainsWith(uint8_t replicas) {
    std::vector<ChainInfo> chains;
    for (auto& [id, chain] : state.now.chains) {
      if (chain.pool.replicas == replicas) chains.push_back(chain);
    }
    return chains;
  }
};

TEST(Pools, SmallFilesGoToSsdsAndLargeOnesToHardDisks) {
  Hybrid t;
  t.expectSplit();
  EXPECT_EQ(t.cluster->space({}).bytes, uint64_t(6000) << 20);
  EXPECT_EQ(t.cluster->classSpace(t.kSsd).bytes, uint64_t(3000) << 20);
  EXPECT_EQ(t.cluster->separateClasses().size(), 2U);
  auto version = t.state.now.version;
  t.run(2000);
  EXPECT_EQ(t.state.now.version, version);
  EXPECT_TRUE(t.cluster->health().empty());
}

TEST(Pools, AutoSpillsBeforeAClassIsFullAndAnExplicitClassNever) {
  for (auto [full, other] : {std::pair(Hybrid::kSsd, Hybrid::kHdd), {Hybrid::kHdd, Hybrid::kSsd}}) {
    Hybrid t(6, {2, true, {{full, 0}}});
    auto size = full == t.kSsd ? FileSize::SMALL : FileSize::LARGE;
    t.setFreeMib(full, 200);
    EXPECT_EQ(t.classesOf(size), Hybrid::Classes{other});
    EXPECT_EQ(t.classesOf(size, {full, 0}), Hybrid::Classes{full});
    EXPECT_TRUE(t.says("CLASS_FULL"));
    t.setFreeMib(full, 10);
    EXPECT_EQ(t.cluster->place({full, 0}, size, 1).err(), Errno::NO_SPACE);
    EXPECT_TRUE(t.cluster->isFull(full));
    EXPECT_FALSE(t.cluster->isFull(other));
    t.setFreeMib(other, 20);
    EXPECT_EQ(t.classesOf(size), Hybrid::Classes{other});
    t.setFreeMib(other, 10);
    EXPECT_EQ(t.cluster->place({}, size, 1).err(), Errno::NO_SPACE);
  }
}

TEST(Pools, NewBlocksPreferAllReplicasToTheirClass) {
  Hybrid t(4);
  t.daemons[1].running = false;
  t.run(5000);
  EXPECT_EQ(t.classesOf(FileSize::SMALL), Hybrid::Classes{t.kHdd});
}

TEST(Pools, ClassesTakeEffectWhenTheSecondMachineJoins) {
  Hybrid t(2);
  EXPECT_EQ(t.classesOf(FileSize::SMALL).size(), 2U);
  for (uint64_t n : {3, 4}) t.add(n);
  t.settle();
  t.expectSplit();
  for (auto& [id, chain] : t.state.now.chains)
    EXPECT_EQ(membersOutside(chain, storesOfClass(t.state.now, chain.pool.storageClass)), 0U);
}

TEST(Pools, AnUpgradedClusterChangesNothingUntilClassesAreTurnedOn) {
  Hybrid t(6, {2, false});
  auto before = t.state.now.chains;
  // Old metadata has no classes, so the leader records those that the stores report.
  for (auto& [id, node] : t.state.now.nodes) node.storageClass = t.kAuto;
  t.state.now.version += 1;
  t.settle();
  EXPECT_EQ(t.state.now.chains, before);
  EXPECT_TRUE(t.says("CLASSES_OFF"));
  EXPECT_EQ(t.cluster->separateClasses(), std::vector{t.kAuto});
  EXPECT_EQ(t.execute({{}, Hybrid::Order::USE_CLASSES}).err, Errno::OK);
  t.settle();
  t.expectSplit();
  EXPECT_LT(t.state.now.chains.size(), before.size() * 5 / 4);
  EXPECT_TRUE(t.cluster->health().empty());
}

TEST(Pools, ACorrectedClassOutlastsARestartAndMovesTheChains) {
  Hybrid t;
  AdminCommand correct{NodeId(t.daemons[5].id), Hybrid::Order::SET_CLASS};
  EXPECT_EQ(t.execute(correct).err, Errno::INVAL);
  correct.storageClass = t.kHdd;
  EXPECT_EQ(t.execute(correct).err, Errno::OK);
  t.restart(5);
  t.settle();
  t.expectSplit();
  size_t places = 0;
  for (auto& [id, chain] : t.state.now.chains) {
    if (chain.stateOf(correct.node) == nullptr) continue;
    EXPECT_EQ(chain.pool.storageClass, t.kHdd);
    ++places;
  }
  EXPECT_GT(places, kChainsPerNode / 4);
}

TEST(Pools, APolicyGetsChainsOfItsOwnThatTheClustersCountLeavesAlone) {
  Hybrid t;
  StoragePolicy single{t.kAuto, 1}, triple{t.kSsd, 3};
  EXPECT_EQ(t.cluster->place(triple, FileSize::LARGE, 1).err(), Errno::AGAIN);
  t.configure({2, true, {single, triple}});
  t.run(400);
  EXPECT_EQ(t.classesOf(FileSize::LARGE, triple), Hybrid::Classes{t.kSsd});
  EXPECT_EQ(t.classesOf(FileSize::LARGE, single), Hybrid::Classes{t.kHdd});
  EXPECT_EQ(t.cluster->space(single).bytes, uint64_t(12000) << 20);
  EXPECT_EQ(t.cluster->space(triple).bytes, uint64_t(2000) << 20);
  auto singles = t.chainsWith(1), triples = t.chainsWith(3);
  EXPECT_EQ(t.execute({{}, Hybrid::Order::SET_REPLICAS, 0, false, false, 3}).err, Errno::OK);
  t.settle();
  t.expectSplit();
  EXPECT_EQ(t.chainsWith(1), singles);
  EXPECT_EQ(t.chainsWith(3), triples);
}

TEST(Pools, EachIsHealedToItsOwnCountEvenOnTheOtherClass) {
  Hybrid t(6, {2, true, {{Hybrid::kSsd, 3}}});
  EXPECT_EQ(t.execute({NodeId(t.daemons[5].id), Hybrid::Order::REMOVE, 0, true}).err, Errno::OK);
  t.daemons[5].running = false;
  t.settle();
  t.expectSplit();
  for (auto& chain : t.chainsWith(3)) {
    EXPECT_EQ(chain.servingCount(), 3U);
    EXPECT_NE(chain.stateOf(NodeId(t.daemons[6].id)), nullptr);
  }
}

TEST(Pools, APolicyThatReturnsGetsNoChainWithTooFewReplicas) {
  StoragePolicy triple{Hybrid::kSsd, 3};
  Hybrid t(6, {2, true, {triple}});
  t.configure({2, true});
  t.settle();
  EXPECT_EQ(t.chainsWith(3)[0].members.size(), 2U);
  t.configure({2, true, {triple}});
  EXPECT_EQ(t.cluster->place(triple, FileSize::LARGE, 1).err(), Errno::AGAIN);
  t.settle();
  EXPECT_EQ(t.classesOf(FileSize::LARGE, triple), Hybrid::Classes{t.kSsd});
}

TEST(Pools, TheOutlookNamesWhatTheHardwareLacks) {
  Hybrid t(4);
  auto outlook = t.cluster->outlook({t.kAuto, 3});
  EXPECT_EQ(outlook.obstacle, "");
  EXPECT_EQ(outlook.diskFailures, 2);
  EXPECT_EQ(outlook.hostFailures, 1);
  EXPECT_NE(t.cluster->outlook({t.kAuto, 5}).obstacle.find("needs 5 stores"), std::string::npos);
  EXPECT_NE(t.cluster->outlook({t.kSsd, 3}).obstacle.find("needs 3 ssd"), std::string::npos);
  t.daemons[3].host = "host1";
  t.restart(3);
  EXPECT_NE(t.cluster->outlook({t.kSsd, 2}).obstacle.find("too few hosts"), std::string::npos);
  EXPECT_EQ(t.cluster->outlook({t.kSsd, 1}).obstacle, "");
}

TEST(Pools, FurtherOnesFitIntoAFullViewOnlyUpToItsLimit) {
  View view;
  for (uint64_t id = 1; id <= 2; ++id) view.nodes[NodeId(id)].id = NodeId(id);
  auto fill = [&view](PoolId id) {
    auto count = chainsThatFit(view, Pool(view, 2, id));
    for (size_t i = 0; i < count; ++i) {
      ChainId next(view.chains.size() + 1);
      view.chains[next] = {next, 1, id.replicas == 0 ? uint8_t{2} : id.replicas, {}, id};
      view.chains[next].members.resize(view.chains[next].replicas);
    }
    return count;
  };
  EXPECT_EQ(fill({}), chainsMax(2));
  EXPECT_EQ(fill({Hybrid::kSsd, 0}), 512U);
  EXPECT_EQ(fill({Hybrid::kSsd, 0}), 0U);
  for (uint8_t replicas = 1; replicas <= kReplicasMax; ++replicas) {
    for (auto one : {Hybrid::kAuto, Hybrid::kSsd, Hybrid::kHdd}) fill({one, replicas});
  }
  capnp::MallocMessageBuilder message;
  toWire(view, message.initRoot<schema::View>());
  // With a far pointer for each chain. The last quarter is for the stores.
  EXPECT_LT(message.sizeInWords() * sizeof(capnp::word), kFrameBytesMax * 3 / 4);
}

TEST(Pools, AutoNeverLowersTheCountOfAChain) {
  ChainInfo triple{ChainId(1), 1, 3, {}};
  EXPECT_EQ(Pools(View(), {0}).replicasFor(triple), 3);
  EXPECT_EQ(Pools(View(), {2}).replicasFor(triple), 2);
}

}  // namespace
}  // namespace dfs
