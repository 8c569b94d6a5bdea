// Method: a model of disks and heads, which knows where each fragment really is. The planners of
// stripes and chains see only its reports, some of them outdated.

#include "nameserver/cluster/stripes/stripe_planner.h"

#include "common/cluster/versions.h"
#include "nameserver/cluster/stripes/stripe_layout.h"
#include "nameserver/cluster/stripes/stripe_rules.h"
#include "tests/sim/world/sim_random.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct StripeWorld {
  static constexpr uint64_t kFragmentBytes = uint64_t(1) << 30;
  using Blocks = std::bitset<3>;
  struct Disk {
    uint64_t bytes = 100 * kFragmentBytes;
    bool isUp = true, isLost = false;
    bool hasReported = true;  // its fragments, to this leader
    std::map<StripePosition, Blocks> fragments;
  };

  ErasureCode code;
  SimRandom random;
  View view{.format = kNameStoreFormat};
  std::map<NodeId, Disk> disks;
  std::set<ChainId> encoded;
  uint64_t chainBytes = 0;
  StripeReports reports;
  StripeWishes wishes;
  SoundStripes sound;
  StripePlan plan;

  StripeWorld(ErasureCode of, const std::string& hosts, uint64_t chains, uint64_t seed = 1)
      : code(of), random(seed) {
    for (char host : hosts) add(std::string(1, host));
    for (uint64_t id = 1; id <= chains; ++id) {
      view.chains[ChainId(id)] = {ChainId(id), 1, 1, {{NodeId(1), MemberState::SERVING, 1}}};
      wishes.wanted.insert({ChainId(id), code});
    }
  }
  NodeInfo& add(const std::string& host) {
    NodeId id(disks.size() + 1);
    disks[id] = {};
    return view.nodes[id] = {.id = id, .host = host};
  }
  NodeInfo& node(uint64_t id) { return view.nodes.at(NodeId(id)); }
  Stripe& first() { return view.chains.at(ChainId(1)).stripes.at(0); }
  void setLost(NodeId id, bool isLost) {
    disks[id].isUp = !isLost;
    disks[id].isLost = isLost;
    view.nodes.at(id).role.duty = Duty::FILLING;
  }
  size_t places(uint64_t id) {
    return std::ranges::count_if(view.chains,
                                 [id](auto& c) { return isInStripes(c.second, NodeId(id)); });
  }
  Blocks& at(NodeId id, ChainId chain, uint8_t p) {
    return disks[id].fragments[{{chain, code}, p}];
  }

  StoreSummaries summaries() {
    StoreSummaries all;
    auto told = std::make_shared<StripeReports>(reports);
    for (auto& [id, chain] : view.chains) {
      for (auto& m : chain.members) all[m.node].held[id] = chainBytes;
    }
    for (auto& [id, disk] : disks) {
      auto& s = all[id];
      s = {disk.isUp, !disk.isUp, disk.isLost, true, 0, s.held};
      auto held = std::make_shared<FragmentBytes>();
      for (auto& [place, blocks] : disk.fragments) {
        if (blocks.any()) s.fragmentBytes += (*held)[place] = blocks.count() * kFragmentBytes;
      }
      s.room = disk.bytes - std::min(disk.bytes, s.fragmentBytes + s.held.total());
      if (disk.hasReported) s.fragments = held;
      s.stripes = told;
      s.isMaintained = view.nodes.at(id).role.maintainedUntilSec != 0;
    }
    return all;
  }

  bool workAsHead(const ChainInfo& chain) {
    // Gives each target one more fragment, and reports. True: it has changed something.
    auto& stripe = chain.stripes[0];
    std::vector<Blocks> reach(code.width());
    for (auto& m : stripe.members) {
      if (disks[m.node].isUp) reach[m.position] |= at(m.node, chain.id, m.position);
    }
    bool isEmpty = !encoded.contains(chain.id), worked = false;
    StripeReport report{
        .epoch = chain.epoch, .isChecked = true, .isClean = true, .isEmpty = isEmpty};
    for (auto& m : stripe.members) {
      auto p = m.position;
      report.degraded[p] = !isEmpty && !reach[p].all();
      report.isClean = report.isClean && disks[m.node].isUp;
      if (!disks[m.node].isUp || !disks[stripe.target(p)].isUp) continue;
      auto &own = at(m.node, chain.id, p), before = own;
      if (!stripe.isTarget(m)) own &= ~at(stripe.target(p), chain.id, p);
      for (size_t b = 0; b < own.size() && stripe.isTarget(m) && own == before; ++b) {
        if (reach[p][b] ||
            std::ranges::count_if(reach, [b](Blocks r) { return r.test(b); }) >= code.data)
          own.set(b);
      }
      if (stripe.isTarget(m)) report.complete[p] = isEmpty || own.all();
      worked = worked || own != before;
    }
    reports[{chain.id, code}] = report;
    return worked;
  }

  void checkChange(const ChainInfo& next) {
    ASSERT_EQ(next.epoch, view.chains.at(next.id).epoch + 1);
    if (!encoded.contains(next.id)) return;
    auto& stripe = next.stripes.at(0);
    ASSERT_TRUE(stripe.isValid());
    std::vector<Blocks> listed(code.width());
    for (auto& m : stripe.members) listed[m.position] |= at(m.node, next.id, m.position);
    for (auto blocks : listed) ASSERT_TRUE(blocks.all()) << "a needed member was dropped";
    ASSERT_GE(hostsOf(stripe), hostsOf(view.chains.at(next.id).stripes[0]));
  }
  size_t hostsOf(const Stripe& stripe) {
    std::set<std::string> hosts;
    for (uint8_t p = 0; p < code.width(); ++p) hosts.insert(view.nodes.at(stripe.target(p)).host);
    return hosts.size();
  }

  bool healChains(StoreSummaries& stores) {
    for (auto [id, bytes] : plan.bytesComing) stores[id].fragmentBytesComing = bytes;
    auto changed = heal(view, stores, Pools(view, {1})).changed;
    for (auto& chain : changed) {
      for (auto& m : chain.members) m.state = MemberState::SERVING;
      view.chains[chain.id] = chain;
    }
    return !changed.empty();
  }

  bool step(uint32_t headsPercent = 100) {  // true: something has changed
    bool moved = false;
    for (auto& [id, chain] : view.chains) {
      if (!chain.stripes.empty() && random.chance(headsPercent)) moved |= workAsHead(chain);
    }
    auto stores = summaries();
    for (auto& [id, store] : stores) {
      if (store.fragments == nullptr) continue;
      for (auto& [place, bytes] : *store.fragments) {
        auto& chain = view.chains.at(place.stripe.chain);
        if (!store.alive || !lacksHolder(&chain, id, place)) continue;
        addHolder(chain, code, {id, place.position, true});
        chain.epoch += 1;
        moved = true;
      }
    }
    wishes.round += 1;
    plan = planStripes(view, stores, wishes, sound);
    for (auto& chain : plan.healing.changed) {
      checkChange(chain);
      view.chains[chain.id] = chain;
    }
    if (chainBytes != 0) moved |= healChains(stores);
    for (auto& [id, one] : view.nodes) {
      if (one.role.duty != Duty::FILLING || !disks[id].isUp || plan.healing.ofStore.contains(id))
        continue;
      one.role.duty = Duty::NORMAL;
      moved = true;
    }
    return moved || !plan.healing.changed.empty();
  }
  void settle() {
    for (int steps = 0; step(); ++steps) ASSERT_LT(steps, 200) << "it never comes to rest";
  }
  void encode() {
    settle();
    for (auto& [id, chain] : view.chains) {
      for (auto& m : chain.stripes.at(0).members) at(m.node, id, m.position).set();
      encoded.insert(id);
    }
    settle();
  }
  size_t troubled() const {
    return plan.survey.unchecked + plan.survey.counts.degraded + plan.survey.counts.unavailable;
  }

  void disturb() {
    NodeId id(random.between(2, disks.size()));  // the first is the head
    auto& duty = view.nodes.at(id).role.duty;
    auto what = random.below(8);
    if (what == 0) disks[id].isUp = false;
    if (what == 1) setLost(id, true);
    if (what == 2) duty = duty == Duty::DRAINING ? Duty::FILLING : Duty::DRAINING;
    if (what == 3) add(std::string(1, char('a' + random.below(9)))).role.duty = Duty::FILLING;
    if (what > 3 && !disks[id].isUp) setLost(id, false);
  }
};

TEST(StripePlanner, SeededFaultsLoseNothingAndComeToRest) {
  constexpr std::array<ErasureCode, 4> kCodes{{{1, 0}, {1, 1}, {2, 1}, {4, 2}}};
  for (uint64_t seed = 1; seed <= 24 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    StripeWorld w(kCodes.at(seed % 4), "abcdeffg", 6, seed);
    for (auto& [id, disk] : w.disks) {
      disk.bytes = w.random.between(40, 120) * StripeWorld::kFragmentBytes;
      if (seed % 3 == 0) w.node(id.value).zone = std::to_string(w.node(id.value).host[0] % 3);
      if (w.random.chance(20) && id.value > 2) w.node(id.value).storageClass = StorageClass::SSD;
    }
    w.encode();
    for (int i = 0; i < 30; ++i) {
      w.disturb();
      w.step(60);
    }
    w.settle();
    for (auto& [id, disk] : w.disks) w.setLost(id, false);
    w.node(2).role.duty = Duty::DRAINING;
    w.chainBytes = 3 * StripeWorld::kFragmentBytes;
    w.settle();
    EXPECT_EQ(w.troubled() + w.places(2) + w.plan.healing.ofStore.size(), 0u);
    for (auto& [id, chain] : w.view.chains) {
      EXPECT_EQ(chain.stripes[0].members.size(), w.code.width());
      EXPECT_EQ(w.hostsOf(chain.stripes[0]), w.code.width());
    }
  }
}

TEST(StripePlanner, NewStripesFollowZonesClassesAndCapacity) {
  StripeWorld w({2, 1}, "abcdef", 40);
  for (uint64_t id = 1; id <= 6; ++id) w.node(id).zone = std::to_string((id - 1) / 2);
  w.node(1).storageClass = StorageClass::SSD;
  w.disks[NodeId(3)].bytes *= 3;
  w.settle();
  std::array<size_t, 6> expected{0, 40, 30, 10, 20, 20};
  for (uint64_t id = 1; id <= 6; ++id) EXPECT_EQ(w.places(id), expected.at(id - 1));
}

TEST(StripePlanner, AFullClusterUsesTheChainsOwnMembers) {
  StripeWorld w({2, 1}, "abcde", 10);
  for (auto& [id, disk] : w.disks) disk.bytes = 0;
  w.settle();
  EXPECT_EQ(w.places(1), 10u);
}

TEST(StripePlanner, OnlyASingleHostHoldsSeveralPositions) {
  StripeWorld two({2, 1}, "aabb", 1), one({2, 1}, "aaa", 1);
  EXPECT_FALSE(two.step());
  one.encode();
  one.add("b");
  one.add("c");
  one.step();
  EXPECT_EQ(one.plan.survey.together, 1u);
  one.settle();
  EXPECT_EQ(one.hostsOf(one.first()), 3u);
}

TEST(StripePlanner, OnlyARepairPutsMoreFragmentsThanTheParityOnStoresInMaintenance) {
  StripeWorld w({2, 1}, "abc", 1);
  w.encode();
  w.add("d").role.maintainedUntilSec = w.node(2).role.maintainedUntilSec = 1;
  w.node(3).role.duty = Duty::DRAINING;
  w.settle();
  EXPECT_EQ(w.places(4), 0U);
  EXPECT_EQ(w.plan.healing.ofStore[NodeId(3)].why, Obstacle::MAINTENANCE);
  w.setLost(NodeId(3), true);
  w.settle();
  EXPECT_EQ(w.places(4), 1U);
}

TEST(StripePlanner, RebuildingWaitsForAHostAndIsLimited) {
  StripeWorld w({2, 1}, "aabc", 20);
  w.encode();
  w.setLost(NodeId(4), true);
  EXPECT_FALSE(w.step());
  EXPECT_EQ(w.plan.healing.rebuilding.why, Obstacle::FEW_HOSTS);
  w.add("c");
  w.setLost(NodeId(3), true);
  EXPECT_FALSE(w.step());
  EXPECT_EQ(w.plan.survey.counts.unavailable, 20u);
  w.setLost(NodeId(3), false);
  w.step();
  w.step();
  EXPECT_EQ(w.places(5), kChainsComingMax);
  w.settle();
  EXPECT_EQ(w.places(4) + w.troubled(), 0u);
}

TEST(StripePlanner, AMemberThatReturnsEarlyIsTheTargetAgain) {
  StripeWorld w({2, 1}, "abcd", 1);
  w.encode();
  w.setLost(NodeId(2), true);
  w.step();
  EXPECT_EQ(w.places(4), 1u);
  w.setLost(NodeId(2), false);
  w.settle();
  EXPECT_EQ(w.places(4), 0u);
}

TEST(StripePlanner, AFullTargetIsReplaced) {
  StripeWorld w({2, 1}, "abcde", 1);
  w.encode();
  w.setLost(NodeId(2), true);
  w.step();
  w.disks[NodeId(4)].bytes = 0;
  w.step();
  EXPECT_EQ(w.first().members.back().node, NodeId(5));
}

TEST(StripePlanner, ANewStoreGetsItsShareWithoutAWarning) {
  StripeWorld w({2, 1}, "abc", 20);
  w.encode();
  w.add("d").role.duty = Duty::FILLING;
  for (int i = 0; i < 60; ++i) {
    w.step(50);
    ASSERT_EQ(w.troubled(), 0u);
  }
  EXPECT_EQ(w.places(4), 15u);
}

TEST(StripePlanner, AnEmptyStripeGivesWayToADrain) {
  StripeWorld w({2, 1}, "abc", 2);
  w.settle();
  w.view.chains[ChainId(2)].members[0].state = MemberState::LAST_SERVING;
  w.node(2).role.duty = Duty::DRAINING;
  w.settle();
  EXPECT_EQ(w.places(2) + w.troubled(), 0u);
}

TEST(StripePlanner, AnEmptyStripeWhoseOnlyMemberIsLostIsReplacedThoughReportsLag) {
  StripeWorld w({1, 0}, "ab", 2);  // the second chain keeps the code in use
  w.settle();
  auto lost = w.first().target(0);
  NodeId other(lost == NodeId(1) ? 2 : 1);
  for (auto& [id, chain] : w.view.chains) chain.members.at(0).node = other;
  w.setLost(lost, true);
  w.disks[lost].hasReported = false;  // so only the head can tell that the stripe is empty
  w.step();
  ASSERT_TRUE(w.first().isClosed);

  w.step(0);  // the head has not reported for the epoch that closed it
  EXPECT_TRUE(w.first().isClosed);
  for (int i = 0; i < 5; ++i) {
    w.step();
    w.step(0);
  }
  EXPECT_EQ(w.places(lost.value), 0U);
  EXPECT_EQ(w.first().target(0), other);
  EXPECT_FALSE(w.first().isClosed);
}

}  // namespace
}  // namespace dfs
