// Method: chains of two copies on small clusters; one step at a time, or until nothing moves, where who comes in serves with the next step.

#include "nameserver/cluster/healing.h"

#include "nameserver/cluster/class_assignment.h"
#include "nameserver/cluster/progress.h"
#include "nameserver/cluster/spread.h"
#include "tests/sim/world/sim_random.h"
#include "tests/support/nameserver/missing_chains.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr auto SERVING = MemberState::SERVING;
constexpr auto SYNCING = MemberState::SYNCING;
constexpr auto WAITING = MemberState::WAITING;
constexpr auto OFFLINE = MemberState::OFFLINE;
constexpr uint64_t kGib = uint64_t(1) << 30;

struct HealingWorld {
  View view;
  StoreSummaries stores;

  explicit HealingWorld(const std::string& hosts,
                 const std::string& zones = "") {  // a letter for each store
    for (size_t i = 1; i <= hosts.size(); ++i) {
      node(i).id = NodeId(i);
      node(i).host = hosts.substr(i - 1, 1);
      if (!zones.empty()) node(i).zone = zones.substr(i - 1, 1);
      store(i) = {.alive = true, .counted = true, .room = 1000 * kGib};
    }
  }
  NodeInfo& node(uint64_t id) { return view.nodes[NodeId(id)]; }
  StoreSummary& store(uint64_t id) { return stores[NodeId(id)]; }
  void lose(uint64_t id) { store(id) = {.gone = true, .lost = true}; }
  void chain(uint64_t id, const std::vector<std::pair<uint64_t, MemberState>>& members,
             uint64_t bytes = 0) {
    ChainInfo chain{ChainId(id), 7, 2, {}};
    for (auto& [member, state] : members)
      chain.members.push_back({NodeId(member), state, state == SERVING ? 1u : 0u});
    put(chain, bytes);
  }
  void put(const ChainInfo& chain, uint64_t bytes) {
    view.chains[chain.id] = chain;
    for (auto& [id, summary] : stores) {
      summary.room += summary.heldOf(chain.id);
      summary.held[chain.id] = chain.stateOf(id).orDefault(OFFLINE) == SERVING ? bytes : 0;
      ASSERT_GE(summary.room, summary.held[chain.id]);
      summary.room -= summary.held[chain.id];
    }
  }
  Healing plan(uint8_t replicas = 0) { return heal(view, stores, Pools(view, {replicas})); }
  // 0 is auto: at least two replicas.
  std::string next() {
    // As "1se 3wa ": the members of all chains that change, and their states.
    std::string text;
    for (auto& chain : plan().changed) {
      EXPECT_EQ(chain.epoch, 8u);
      for (auto& m : chain.members)
        text += std::to_string(m.node.value) + std::string(kj::str(m.state).cStr(), 2) + " ";
    }
    return text;
  }
  Obstacle why(uint64_t id) { return plan().ofStore[NodeId(id)].why; }
  size_t settle() {
    // How many chains were copied.
    size_t copied = 0;
    for (int steps = 0; steps < 500; ++steps) {
      auto changed = plan().changed;
      if (changed.empty()) return copied;
      for (auto& chain : changed) {
        EXPECT_GE(chain.servingCount(), 2u);
        for (auto& m : chain.members) copied += std::exchange(m.state, SERVING) != SERVING;
        put(chain, stores[chain.members[0].node].heldOf(chain.id));
      }
    }
    ADD_FAILURE() << "it never comes to rest";
    return copied;
  }
};

TEST(Healing, TheOnlyReplicaOutsideMaintenanceStaysUntilThatEnds) {
  HealingWorld w("abc");
  w.chain(1, {{1, SERVING}, {2, SERVING}, {3, SERVING}}, kGib);
  w.node(2).role.duty = Duty::DRAINING;
  w.store(1).isMaintained = w.store(3).isMaintained = true;
  EXPECT_EQ(w.next(), "");
  w.store(3).isMaintained = false;
  EXPECT_EQ(w.next(), "1se 3se ");
}

struct HybridHealing : HealingWorld {
  // Odd stores are SSDs.
  explicit HybridHealing(const std::string& hosts) : HealingWorld(hosts) {
    for (auto& [id, info] : view.nodes)
      info.storageClass = id.value % 2 == 1 ? StorageClass::SSD : StorageClass::HDD;
  }
  void ssdChain(uint64_t id, const std::vector<std::pair<uint64_t, MemberState>>& members) {
    chain(id, members, kGib);
    view.chains[ChainId(id)].pool.storageClass = StorageClass::SSD;
  }
};

TEST(Healing, AReplacementHasTheClassOfTheChainIfThatCostsNoRedundancyOrSpread) {
  HybridHealing w("aabbcc");
  w.ssdChain(1, {{1, SERVING}, {3, OFFLINE}});
  w.lose(3);
  w.store(5).room = 2 * kGib;
  EXPECT_EQ(w.next(), "1se 3of 5wa ");
  w.store(5).room = 0;
  EXPECT_EQ(w.next(), "1se 3of 4wa ");
  w.store(5).room = 1000 * kGib;
  w.node(5).host = "a";
  EXPECT_EQ(w.next(), "1se 3of 4wa ");
}

TEST(Healing, AMemberOfTheWrongClassLeavesOnceTheRightOneHasRoom) {
  HybridHealing w("aabb");
  w.ssdChain(1, {{1, SERVING}, {4, SERVING}});
  w.store(3).room = kGib + kGib / 16;
  EXPECT_EQ(w.next(), "");
  w.store(3).room = 1000 * kGib;
  EXPECT_EQ(w.settle(), 1U);
  EXPECT_EQ(w.view.chains[ChainId(1)].stateOf(NodeId(4)), nullptr);
}

TEST(Healing, FullSsdsAreNotEvenedOutWithHardDisks) {
  HybridHealing w("aabb");
  for (uint64_t id = 1; id <= 800; ++id) w.ssdChain(id, {{1, SERVING}, {3, SERVING}});
  EXPECT_EQ(w.next(), "");
}

TEST(Healing, MixedChainsComeToRestApartAndInOneClass) {
  // Method: random chains on random clusters in which both classes span two hosts at least.
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    SimRandom random(seed);
    std::string hosts = "aabb";
    for (auto more = random.below(8); more > 0; --more) hosts += "abcd"[random.below(4)];
    HybridHealing w(hosts);
    for (uint64_t id = 1; id <= 60; ++id) {
      auto one = random.below(hosts.size()), other = one + 1 + random.below(hosts.size() - 1);
      w.chain(id, {{one + 1, SERVING}, {other % hosts.size() + 1, SERVING}},
              random.below(4) * kGib);
    }
    auto assignment = assignClasses(w.view, w.view.chains, w.stores, Pools(w.view, {2, true}));
    ASSERT_EQ(assignment.chains.size(), 60U);
    uint64_t bytesToMove = 0;
    for (auto [id, storageClass] : assignment.chains) {
      w.view.chains[id].pool.storageClass = storageClass;
      for (auto& m : w.view.chains[id].members) {
        if (w.node(m.node.value).storageClass != storageClass)
          bytesToMove += w.stores[m.node].heldOf(id);
      }
    }
    EXPECT_EQ(assignment.bytesToMove, bytesToMove);
    w.settle();
    for (auto& [id, chain] : w.view.chains) {
      ASSERT_EQ(chain.members.size(), 2U);
      auto &one = w.view.nodes[chain.members[0].node], &other = w.view.nodes[chain.members[1].node];
      EXPECT_NE(one.host, other.host);
      EXPECT_EQ(one.storageClass, chain.pool.storageClass);
      EXPECT_EQ(other.storageClass, chain.pool.storageClass);
    }
  }
}

TEST(Healing, APoolOutOfUseKeepsItsCountWhileItHasData) {
  HealingWorld w("abc");
  for (uint64_t id : {1, 2}) {
    w.chain(id, {{1, SERVING}}, id == 1 ? kGib : 0);
    w.view.chains[ChainId(id)].replicas = w.view.chains[ChainId(id)].pool.replicas = 1;
  }
  auto changed = w.plan().changed;
  ASSERT_EQ(changed.size(), 1U);
  EXPECT_EQ(changed[0].id, ChainId(2));
  EXPECT_EQ(changed[0].replicas, 2);
}

TEST(Healing, InALargeClusterAnEmptyDiskGetsNoMoreOfARebuildThanOthers) {
  std::string hosts;
  for (char host = 1; host <= 60; ++host) hosts += host;
  HealingWorld w(hosts);
  for (uint64_t id = 3; id <= 60; ++id) w.chain(id, {{id, SERVING}, {1, OFFLINE}}, kGib);
  for (uint64_t id = 3; id <= 60; ++id)
    w.chain(100 + id, {{id, SERVING}, {63 - id, SERVING}}, 9 * kGib);
  w.lose(1);
  std::map<NodeId, int> received;
  for (auto& chain : w.plan().changed) ++received[chain.members.back().node];
  EXPECT_EQ(received.size(), 58U);
}

TEST(Healing, StoresThatJoinOneByOneGetAboutAsManyChainsEach) {
  HealingWorld w("a");
  std::vector<NodeId> all{NodeId(1)};
  for (uint64_t id = 2; id <= 16; ++id) {
    all.emplace_back(id);
    w.node(id) = {.id = NodeId(id), .host = std::to_string(id), .role = {Duty::FILLING}};
    w.store(id) = w.store(1);
    for (auto& chain : missingChains(w.view, all, Pool(w.view, 2), 1)) w.put(chain, 0);
    w.settle();
    w.node(id).role = {};
  }
  std::map<NodeId, int> places;
  for (auto& [id, chain] : w.view.chains) {
    for (auto& member : chain.members) ++places[member.node];
  }
  for (auto [node, count] : places) EXPECT_NEAR(count, 100, 20) << node.value;
}

TEST(Healing, InALargeClusterTheOnlyStoreThatFitsIsFound) {
  HealingWorld w("bb" + std::string(200, 'a'));
  for (uint64_t id = 3; id < 3 + kChainsComingMax; ++id) w.chain(id, {{id, SERVING}, {1, OFFLINE}});
  w.lose(1);
  auto changed = w.plan().changed;
  EXPECT_EQ(changed.size(), kChainsComingMax);
  for (auto& chain : changed) EXPECT_EQ(chain.members.back().node, NodeId(2));
}

TEST(Healing, AStoreThatIsLostGetsAnotherInItsPlaceAndIsForgottenWhenThatServes) {
  HealingWorld w("abc");
  w.chain(1, {{1, SERVING}, {2, OFFLINE}});
  EXPECT_EQ(w.next(), "");
  w.lose(2);
  EXPECT_EQ(w.next(), "1se 2of 3wa ");
  w.chain(1, {{1, SERVING}, {3, SYNCING}, {2, OFFLINE}});
  EXPECT_EQ(w.next(), "");
  w.chain(1, {{1, SERVING}, {3, SERVING}, {2, OFFLINE}});
  EXPECT_EQ(w.next(), "1se 3se ");
  w.store(3).alive = false;
  EXPECT_EQ(w.next(), "");
}

TEST(Healing, WhoeverIsBackBeforeIsNotForgottenBeforeAsManyServe) {
  HealingWorld w("abc");
  w.chain(1, {{1, SERVING}, {3, SYNCING}, {2, WAITING}});
  EXPECT_EQ(w.next(), "");
  w.store(3).room = 0;
  EXPECT_EQ(w.next(), "1se 2sy 3wa ");
  w.chain(1, {{3, OFFLINE}, {2, WAITING}, {1, MemberState::LAST_SERVING}});
  w.lose(3);
  EXPECT_EQ(w.next(), "");
  EXPECT_EQ(w.why(3), Obstacle::NOT_SERVED);
}

TEST(Healing, NoTwoCopiesComeToLieOnOneHostOrInOneZoneWhereThereAreTwo) {
  for (auto w : {HealingWorld("abab"), HealingWorld("abcd", "xyxy")}) {
    w.chain(1, {{1, SERVING}, {2, OFFLINE}}, kGib);
    w.lose(2);
    EXPECT_EQ(w.next(), "1se 2of 4wa ");
    w.store(4).room = kGib / 2;
    EXPECT_EQ(w.why(2), Obstacle::NO_ROOM);
    w.lose(4);
    EXPECT_EQ(w.next(), "");
    EXPECT_EQ(w.why(2), Obstacle::SPREAD);
  }
  HealingWorld same("aaa");
  same.chain(1, {{1, SERVING}, {2, OFFLINE}});
  same.lose(2);
  EXPECT_EQ(same.next(), "1se 2of 3wa ");
}

TEST(Healing, ThreeCopiesOnTwoHostsAreMadeAnewToo) {
  HealingWorld w("aabb");
  w.chain(1, {{1, SERVING}, {3, SERVING}, {2, OFFLINE}});
  w.view.chains[ChainId(1)].replicas = 3;
  w.lose(2);
  EXPECT_EQ(w.next(), "1se 3se 2of 4wa ");
}

TEST(Healing, ALowerReplicaCountKeepsTheOnlyGoodCopy) {
  for (uint64_t other : {1, 2}) {
    for (bool dead : {false, true}) {
      HealingWorld w("ab");
      w.chain(1, {{1, SERVING}, {2, SERVING}}, kGib);
      EXPECT_EQ(w.plan(1).changed.at(0).members.size(), 1u);
      w.store(other).alive = !dead;
      if (!dead) w.store(other).bad = {ChainId(1)};
      EXPECT_TRUE(w.plan(1).changed.at(0).stateOf(NodeId(3 - other)) != nullptr);
    }
  }
}

TEST(Healing, AFewChainsAtATimeSpreadOverTheOthers) {
  HealingWorld w("abcd");
  for (uint64_t id = 1; id <= 20; ++id) w.chain(id, {{1, SERVING}, {2, OFFLINE}}, kGib);
  w.lose(2);
  std::map<NodeId, size_t> added;
  auto healing = w.plan();
  for (auto& chain : healing.changed) ++added[chain.members.back().node];
  EXPECT_EQ(added[NodeId(3)], kChainsComingMax);
  EXPECT_EQ(added[NodeId(4)], kChainsComingMax);
  EXPECT_EQ(healing.ofStore[NodeId(2)].bytes, 20 * kGib);
}

TEST(Healing, ANewStoreGetsItsShareAndNothingElseMoves) {
  HealingWorld w("abcd");
  for (uint64_t id = 1; id <= 150; ++id)
    w.chain(id, {{1 + id % 3, SERVING}, {1 + (id + 1) % 3, SERVING}}, kGib);
  EXPECT_EQ(w.settle(), 0u);  // none is much fuller than another
  w.node(4).role.duty = Duty::FILLING;
  auto copied = w.settle();
  EXPECT_EQ(copied * kGib, w.store(4).held.total());
  for (uint64_t id = 1; id <= 4; ++id) EXPECT_NEAR(double(w.store(id).held.total()) / kGib, 75, 2);
  EXPECT_TRUE(w.plan().ofStore.empty());
}

TEST(Healing, AnyClusterComesToRestWithItsCopiesApart) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    SimRandom random(seed);
    auto count = random.between(3, 8);
    std::string hosts, zones;
    for (uint64_t i = 0; i < count; ++i) hosts += "abcd"[random.below(4)];
    for (auto host : hosts) zones += host < 'c' ? 'x' : 'y';
    HealingWorld w(hosts, random.chance(50) ? zones : "");
    for (uint64_t id = 1; id <= count; ++id) {
      w.store(id).room = random.between(330, 1500) * kGib;
      if (random.chance(30)) w.node(id).role.duty = Duty::FILLING;
    }
    if (random.chance(50)) w.node(1).role.duty = Duty::DRAINING;
    constexpr uint64_t kChains = 40;
    for (uint64_t id = 1; id <= kChains; ++id)
      w.chain(id, {{1 + id % 3, SERVING}, {1 + (id + 1) % 3, SERVING}}, random.below(9) * kGib);
    EXPECT_LE(w.settle(), 3 * kChains);
    for (auto& [id, chain] : w.view.chains) {
      ASSERT_EQ(chain.members.size(), 2u);
      EXPECT_EQ(Spread(w.view).lack(chain.pathFrom(chain.members[0].node), 2), 0u);
      for (auto& m : chain.members) EXPECT_NE(w.node(m.node.value).role.duty, Duty::DRAINING);
    }
  }
}

TEST(Healing, TheTimeLeftLeavesOutAStandstill) {
  MoveProgress progress;
  progress.see({4, 4 * kGib, 4, Obstacle::NO_ROOM}, 1'000);
  EXPECT_EQ(progress.text(),
            "4.0 GiB remaining; nothing moves: the other stores have no free space");
  progress.see({4, 4 * kGib}, 1'000'000);
  progress.see({3, 3 * kGib}, 1'060'000);
  EXPECT_EQ(progress.text(), "3.0 GiB remaining, about 3 min left");
  EXPECT_EQ(progress.sinceMs(), 1'000u);
}

}  // namespace
}  // namespace dfs
