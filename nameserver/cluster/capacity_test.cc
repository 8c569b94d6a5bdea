// Method: stores of given sizes get the chains of a new cluster; what is promised is compared with what placement then fits in.

#include "nameserver/cluster/capacity.h"

#include "nameserver/cluster/admin_plan.h"
#include "nameserver/cluster/placement.h"
#include "tests/sim/world/world.h"
#include "tests/support/nameserver/missing_chains.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct SizedStores {
  SizedStores(uint8_t count, const std::vector<uint64_t>& blocks, const std::string& hosts,
              const std::string& zones = "")  // a letter for each store
      : replicas(count) {
    std::vector<NodeId> ids;
    for (size_t i = 0; i < blocks.size(); ++i) {
      ids.push_back(add(blocks[i], hosts.substr(i, 1)));
      if (!zones.empty()) view.nodes[ids.back()].zone = zones.substr(i, 1);
    }
    for (auto& chain : missingChains(view, ids, pool(), 1)) view.chains[chain.id] = chain;
  }
  NodeId add(uint64_t blocks, const std::string& host) {
    NodeId id(view.nodes.size() + 1);
    view.nodes[id].id = id;
    view.nodes[id].host = host;
    registry.admit(id, {blocks * kBlockBytes, blocks * kBlockBytes}, nullptr);
    return id;
  }
  Pool pool() const { return {view, replicas}; }
  Pools pools() const { return {view, {replicas}}; }
  uint64_t promised() { return policySpace(view, registry, pools(), {}).bytesFree / kBlockBytes; }
  void expectFits(uint64_t blocks) {
    EXPECT_EQ(promised(), blocks);
    uint64_t placed = 0;
    for (;; ++placed) {
      auto places =
          placeBlocks(view, registry, pools(), {{}, FileSize::LARGE, 1}, process->env.random);
      if (!places.ok()) break;
      for (auto& m : view.chains[places->front().first].members)
        registry.liveness(m.node).space.free -= kBlockBytes;
    }
    EXPECT_LE(placed, blocks);
    EXPECT_GE(placed, blocks * 9 / 10);  // the choice is random, and these disks are tiny
    EXPECT_EQ(promised(), 0u);
  }

  SimWorld sim{1};
  kj::Own<SimProcess> process = sim.machine("names").process("/name");
  StoreRegistry registry{process->env.clock};
  View view;
  uint8_t replicas;
};

TEST(Capacity, WhatIsPromisedFitsOnUnequalDisks) {
  SizedStores(2, {100, 100, 100}, "aaa").expectFits(150);
  SizedStores(2, {100, 100, 500}, "aaa").expectFits(200);
  SizedStores(2, {100, 100, 200}, "abc").expectFits(200);
  SizedStores(3, {50, 100, 400, 400}, "abcd").expectFits(150);
  SizedStores(1, {20, 100}, "ab").expectFits(120);
}

TEST(Capacity, HostsAndZonesLimitIt) {
  SizedStores(2, {100, 100, 100, 100}, "aaab").expectFits(100);
  SizedStores(2, {100, 100, 100, 100}, "abcd", "xxxy").expectFits(100);
  SizedStores(3, {90, 90, 90, 90}, "aabb").expectFits(120);
}

TEST(Capacity, ASmallSecondHostDoesNotHideChainsThatStayOnTheFirst) {
  SizedStores stores(2, {100, 100}, "aa");
  stores.view.chains.begin()->second.members[0].node = stores.add(10, "b");
  EXPECT_EQ(stores.promised(), 105u);
}

TEST(Capacity, ASharedDiskCountsOnce) {
  SizedStores stores(2, {60, 60, 120}, "aaa");  // the first two have noticed each other
  for (uint64_t id : {1, 2}) stores.registry.liveness(NodeId(id)).space.sharers = 2;
  for (uint64_t id : {1, 2, 3}) stores.registry.liveness(NodeId(id)).space.disk = 7;
  EXPECT_EQ(stores.promised(), 60u);
}

TEST(Capacity, ADiskThatTwoClassesShareCountsOnce) {
  SizedStores stores(1, {100, 100}, "aa");
  stores.view.nodes[NodeId(1)].storageClass = StorageClass::SSD;
  for (uint64_t id : {1, 2}) stores.registry.liveness(NodeId(id)).space.disk = 7;
  Pools pools(stores.view, {1, true});
  EXPECT_EQ(classSpace(stores.view, stores.registry, pools, StorageClass::SSD).bytes,
            50 * kBlockBytes);
  EXPECT_EQ(policySpace(stores.view, stores.registry, pools, {}).bytes, 100 * kBlockBytes);
}

TEST(Capacity, MoreReplicasAreRefusedIfTheyDoNotFit) {
  SizedStores stores(1, {100, 10}, "ab");
  auto& chain = stores.view.chains.begin()->second;
  chain.members[0].node = NodeId(1);
  auto raise = [&](uint64_t blocks, bool force) {
    auto& first = stores.registry.liveness(NodeId(1));
    first.held[chain.id] = blocks * kBlockBytes;
    AdminCommand command{{}, schema::Admin::Order::SET_REPLICAS, 0, force, false, 2};
    Pools pools(stores.view, {1});
    return planAdminCommand(command, stores.view, pools, stores.registry, 0).reply.err;
  };
  EXPECT_EQ(raise(9, false), Errno::OK);
  EXPECT_EQ(raise(10, false), Errno::BUSY);  // it would fit, but history would expire
  EXPECT_EQ(raise(11, false), Errno::BUSY);
  EXPECT_EQ(raise(11, true), Errno::OK);
}

}  // namespace
}  // namespace dfs
