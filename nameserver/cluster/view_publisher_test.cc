// Method: the publisher and the registry alone, without a controller; the test changes the state.

#include "nameserver/cluster/view_publisher.h"

#include "tests/support/nameserver/test_cluster.h"

namespace dfs {
namespace {

struct PublisherAlone {
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("ns").process("/data");
  cluster_test::FakeState state;
  StoreRegistry registry{process->env.clock};
  ViewPublisher publisher{state, registry};
  const NodeId store{1};

  PublisherAlone() {
    world.pass(1);  // a heartbeat at time 0 would count as none
    state.now.nodes[store] = {.id = store, .online = true};
    commit();
    publisher.trigger.clear();
  }
  void commit() {
    state.now.version += 1;
    publisher.refresh();
  }
};

TEST(ViewPublisher, EveryChangeWakesFollowersButSessionsScheduleNoStep) {
  PublisherAlone t;
  auto newer = t.publisher.viewAfter(t.state.now.version);
  auto ready = t.publisher.whenReady();
  EXPECT_FALSE(newer.poll(t.world.scope));
  t.state.now.sessions.insert(SessionId(7));
  t.commit();
  EXPECT_TRUE(newer.poll(t.world.scope));
  EXPECT_FALSE(ready.poll(t.world.scope));
  EXPECT_FALSE(t.publisher.trigger.isDue());
  t.state.now.chains[ChainId(1)] = {ChainId(1), 1, 1, {}};
  t.commit();
  EXPECT_TRUE(ready.poll(t.world.scope));
  EXPECT_TRUE(t.publisher.trigger.isDue());
}

TEST(ViewPublisher, AFenceAsksForAStepAndEndsWithItsVersion) {
  PublisherAlone t;
  t.registry.admit(t.store, {}, nullptr);
  auto fired = t.publisher.trigger.whenFired();
  auto first = t.publisher.settled(1), second = t.publisher.settled(2);
  EXPECT_TRUE(fired.poll(t.world.scope));
  t.registry.liveness(t.store).viewSettled = 1;
  t.publisher.checkFences();
  EXPECT_TRUE(first.poll(t.world.scope));
  EXPECT_FALSE(second.poll(t.world.scope));
}

TEST(StoreRegistry, ASilentStoreIsInDoubtThenGoneThenLost) {
  PublisherAlone t;
  auto& view = t.publisher.view();
  auto registration = t.registry.admit(t.store, {}, nullptr);
  EXPECT_TRUE(t.registry.takeSample(view));
  EXPECT_FALSE(t.registry.takeSample(view));
  t.world.pass(kNodeSilentMs - 1);
  EXPECT_TRUE(t.registry.takeSample(view));
  t.world.pass(1);
  t.registry.deregisterGone(view);  // goes by the sample
  EXPECT_NE(t.registry.registered(t.store, registration), nullptr);
  EXPECT_TRUE(t.registry.takeSample(view));
  t.registry.deregisterGone(view);
  EXPECT_EQ(t.registry.registered(t.store, registration), nullptr);
  EXPECT_FALSE(t.registry.summaries(view).at(t.store).lost);
  t.world.pass(ClusterOptions().replaceAfterMs);
  EXPECT_TRUE(t.registry.summaries(view).at(t.store).lost);
}

}  // namespace
}  // namespace dfs
