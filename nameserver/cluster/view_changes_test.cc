#include "nameserver/cluster/view_changes.h"

#include "tests/sim/world/sim_random.h"

#include <capnp/message.h>
#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(ViewChanges, AFollowerAtAnyVersionGetsTheSameView) {
  SimRandom random(1);
  ViewChanges changes;
  View leader;
  std::vector<View> views(1);
  for (uint64_t version = 1; version < 1400; ++version) {
    auto view = views.back();
    view.version = version;
    auto n = random.between(1, 8);
    if (random.chance(30)) view.nodes[NodeId(n)] = {.id = NodeId(n), .incarnation = version};
    if (random.chance(20)) view.nodes.erase(NodeId(n));
    if (random.chance(30)) view.chains[ChainId(n)] = {ChainId(n), version, 2, {}};
    if (view.sessions.erase(SessionId(n)) == 0) view.sessions.insert(SessionId(n));
    if (random.chance(5)) view.roster = {SecurityMode::CLOSED, {}, std::to_string(version)};
    changes.advance(leader, view);

    auto follower = views[random.below(views.size())];
    capnp::MallocMessageBuilder message;
    auto wire = message.initRoot<schema::View>();
    changes.write(leader, follower.version, Audience::STORE, wire);
    update(follower, wire);
    auto parts = [](auto& v) {
      return std::tie(v.version, v.nodes, v.chains, v.sessions, v.roster);
    };
    ASSERT_TRUE(parts(follower) == parts(view)) << version;
    views.push_back(view);
  }
}

TEST(ViewChanges, ANewSessionCostsLittleWhateverTheClustersSize) {
  View before{.version = 1};
  for (uint64_t id = 1; id <= 5000; ++id) before.chains[ChainId(id)] = {ChainId(id), 1, 2, {}};
  auto after = before;
  after.version = 2;
  after.sessions.insert(SessionId(7));
  ViewChanges changes;
  EXPECT_FALSE(changes.advance(before, after));
  capnp::MallocMessageBuilder message;
  auto wire = message.initRoot<schema::View>();
  changes.write(after, 1, Audience::CLIENT, wire);
  EXPECT_LT(wire.totalSize().wordCount * sizeof(capnp::word), 200U);
  changes.write(after, 2, Audience::STORE, wire = message.initRoot<schema::View>());
  EXPECT_EQ(wire.getChains().size(), 0U);
}

}  // namespace
}  // namespace dfs
