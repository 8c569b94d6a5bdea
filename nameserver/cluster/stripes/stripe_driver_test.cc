// Stripes, through the RPCs of stores and the commands of administrators.

#include "tests/support/nameserver/test_cluster.h"

namespace dfs {
namespace {

struct StripedCluster : cluster_test::TestCluster {
  // Three stores, and one replica.
  const StripeId id{ChainId(1), {2, 1}};

  StripedCluster() : TestCluster(3) {
    state.settings.replicas = 1;
    for (uint64_t n = 1; n <= 3; ++n) EXPECT_EQ(enroll(n), Errno::OK);
    run(400);
  }
  ChainInfo& chain() { return state.now.chains.at(id.chain); }
  Stripe& stripe() { return chain().stripes.at(0); }
  NodeId head() { return chain().members[0].node; }
  NodeId other(uint64_t i = 0) { return NodeId((head().value + i) % 3 + 1); }
  size_t stale() { return std::ranges::count(stripe().members, true, &StripeMember::isStale); }
  void want() {
    cluster->wantStripe(id.chain, id.code);
    run(1400);
  }
  void report(StripeReport what) {
    if (what.epoch == 0) what.epoch = chain().epoch;
    daemons[head().value].stripes[id] = what;
    run(what.blockers.empty() ? 1400 : kBeatMs);
  }
  void encode() {
    want();
    for (auto& m : stripe().members) daemons[m.node.value].fragments = {{{id, m.position}, 100}};
    report({.isChecked = true, .complete = 7});
  }
  size_t stripesSentTo(NodeId node, uint64_t base) {
    auto request = cluster->registry(Origin::HERE).viewRequest();
    request.setNode(node.value);
    request.setAcceptsDelta(true);
    request.setBase(base);
    return request.send().wait(world.scope).getView().getStripes().size();
  }
};

TEST(StripeDriver, OnlyMembersOfTheChainAreTold) {
  StripedCluster t;
  auto before = t.state.now.version;
  t.encode();
  for (auto base : {uint64_t(0), before}) {
    EXPECT_EQ(t.stripesSentTo(t.head(), base), 1u);
    EXPECT_EQ(t.stripesSentTo(t.other(), base), 0u);
  }
  EXPECT_EQ(t.cluster->stripeCounts().fragmentBytes, 300u);
  EXPECT_EQ(t.cluster->stripeOutlook(t.id.code).bytes, uint64_t(4000) << 20);
  EXPECT_FALSE(t.cluster->stripeOutlook(t.id.code).canHeal);
  EXPECT_NE(t.cluster->stripeOutlook({3, 1}).obstacle, "");
}

TEST(StripeDriver, OnlyACurrentReportChangesMarks) {
  StripedCluster t;
  t.encode();
  auto epoch = t.chain().epoch;
  t.report({.blockers = {t.other()}});
  t.report({.blockers = {t.other()}, .isChecked = true, .complete = ~Positions(), .isClean = true});
  t.report({.epoch = epoch + 1, .isChecked = true, .complete = ~Positions(), .isClean = true});
  EXPECT_EQ(t.chain().epoch, epoch + 2);
  EXPECT_EQ(t.stale(), 1u);
  t.report({.isChecked = true, .isClean = true});
  EXPECT_EQ(t.stale(), 1u);  // it has not answered
  t.report({.isChecked = true, .complete = ~Positions(), .isClean = true});
  EXPECT_EQ(t.stale(), 0u);
  t.daemons[t.other().value].running = false;
  t.run(4000);
  t.state.now.nodes[t.other()].incarnation = 5;
  t.state.now.version += 1;
  t.daemons[t.other().value].diskSaw = {1};
  EXPECT_EQ(t.enroll(t.other().value), Errno::REFUSED);
  EXPECT_EQ(t.stale(), 0u);  // the right disk may yet come
}

TEST(StripeDriver, HealthFollowsChecksAndOutages) {
  StripedCluster t;
  t.encode();
  auto advanced = t.cluster->advanceEpochs(EpochScope::ALL_CHAINS);
  t.run(1400);
  EXPECT_TRUE(t.cluster->health().empty());
  t.report({.isChecked = true, .complete = 7});
  t.report({});
  EXPECT_TRUE(t.says("STRIPES_UNCHECKED"));
  for (uint64_t i : {0, 1}) {
    t.daemons[t.other(i).value].running = false;
    t.run(4000);
    EXPECT_TRUE(t.says(i == 0 ? "STRIPES_DEGRADED" : "STRIPES_UNAVAILABLE"));
  }
}

TEST(StripeDriver, RemovalOfTheLastReplicaRecoversManifests) {
  using Order = schema::Admin::Order;
  StripedCluster t;
  t.encode();
  ASSERT_EQ(t.execute({t.head(), Order::REMOVE, 0, true}).err, Errno::OK);
  t.run(1400);
  t.report({.isChecked = true});
  EXPECT_EQ(t.stripe().members.size(), 2u);
  EXPECT_EQ(t.cluster->stripeCounts().degraded, 1u);
  EXPECT_TRUE(t.says("MANIFESTS_RECOVERING"));
  t.report({.isChecked = true, .hasManifests = true});
  EXPECT_EQ(t.stripe().manifestsLostAt, 0u);
  EXPECT_EQ(t.state.dataLosses, 2u);
}

TEST(StripeDriver, AStoreThatAStripeNeedsStaysUnlessForced) {
  using Order = schema::Admin::Order;
  StripedCluster t;
  ASSERT_EQ(t.execute({.what = Order::SET_REPLICAS, .replicas = 3}).err, Errno::OK);
  while (t.says("CHAINS_SHORT") || !t.allServing()) t.run(1000);
  t.encode();
  EXPECT_EQ(t.execute({t.other(), Order::REMOVE}).err, Errno::OK);
  EXPECT_EQ(t.execute({t.other(1), Order::REMOVE}).err, Errno::BUSY);
  EXPECT_EQ(t.execute({t.other(1), Order::MAINTAIN, 60}).err, Errno::BUSY);
}

TEST(StripeDriver, PlansMentionColdData) {
  using Order = schema::Admin::Order;
  StripedCluster t;
  t.encode();
  auto says = [&](AdminCommand command, const char* words) {
    auto text = t.execute(command).text;
    EXPECT_NE(text.find(words), std::string::npos) << text;
  };
  says({.node = t.other(), .what = Order::SET_CLASS, .storageClass = StorageClass::SSD},
       "up to 100 B");
  says({.what = Order::SET_REPLICAS, .replicas = 3}, "keeps the code 2+1");
}

TEST(StripeDriver, AnEmptyStripeGoesAndLeftoversBringItBack) {
  StripedCluster t;
  t.want();
  t.report({.isChecked = true, .isEmpty = true});
  EXPECT_FALSE(t.stripe().isClosed);
  t.run(60'000);
  EXPECT_TRUE(t.stripe().isClosed);
  t.report({.isChecked = true, .isEmpty = true});
  EXPECT_TRUE(t.chain().stripes.empty());
  t.daemons[2].fragments = {{{t.id, 1}, 0}};
  t.run(1400);
  auto epoch = t.chain().epoch;
  t.report({.isChecked = true, .isEmpty = true});
  EXPECT_EQ(t.chain().epoch, epoch);
  EXPECT_EQ(t.stripe(), (Stripe{t.id.code, {{NodeId(2), 1, true}}, true}));
}

TEST(StripeDriver, ARestoreFindsFragmentsBeforeTheAnswer) {
  StripedCluster t;
  t.want();
  t.state.leap = 1;
  t.start();
  t.daemons[4].fragments = {{{t.id, 1}, 5}, {{{ChainId(9000), t.id.code}, 0}, 5}};
  ASSERT_EQ(t.enroll(4), Errno::OK);
  EXPECT_EQ(t.stripe().members.back(), (StripeMember{NodeId(4), 1, false}));
  EXPECT_TRUE(t.state.now.chains.at(ChainId(9000)).stripes.at(0).isClosed);
}

TEST(Registry, TellsTheFatesOfBlocks) {
  using Fate = schema::Registry::Fate;
  cluster_test::TestCluster t;
  t.state.unnamed = {BlockId(2)};
  t.state.old = {BlockId(3), BlockId(4)};
  t.state.freed = {BlockId(4)};
  auto ask = [&]() {
    auto request = t.cluster->registry(Origin::HERE).blockFatesRequest();
    request.setBlocks({1, 2, 3, 4});
    return request.send();
  };
  auto answer = ask().wait(t.world.scope);
  std::vector<Fate> fates;
  for (auto fate : answer.getFates()) fates.push_back(fate);
  EXPECT_EQ(fates, (std::vector{Fate::NAMED, Fate::FREED, Fate::KEPT, Fate::FREED}));
  t.state.confirmsHang = true;
  EXPECT_FALSE(ask().poll(t.world.scope));
  t.cluster->pauseReclaim(true);
  EXPECT_EQ(ask().wait(t.world.scope).getErr(), Errno::AGAIN);
}

}  // namespace
}  // namespace dfs
