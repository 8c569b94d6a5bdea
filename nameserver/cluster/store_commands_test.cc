// Method: commands to a cluster of two stores with two replicas.

#include "nameserver/cluster/store_commands.h"

#include "tests/support/nameserver/test_cluster.h"

namespace dfs {
namespace {

struct CommandedCluster : cluster_test::TestCluster {
  using Order = schema::Admin::Order;

  CommandedCluster() : TestCluster(2) {
    for (uint64_t n : {1, 2}) enroll(n);
    run(1000);
  }
  NodeRole roleOfFirst() { return state.now.nodes.at(NodeId(1)).role; }
};

TEST(StoreCommands, APlanWritesNothingAndACommandShowsItsProgressAtOnce) {
  CommandedCluster t;
  AdminCommand drain{.node = NodeId(1), .what = CommandedCluster::Order::DRAIN, .planOnly = true};
  EXPECT_EQ(t.execute(drain).err, Errno::OK);
  EXPECT_EQ(t.roleOfFirst().duty, Duty::NORMAL);
  drain.planOnly = false;
  EXPECT_EQ(t.execute(drain).err, Errno::OK);
  EXPECT_EQ(t.roleOfFirst().duty, Duty::DRAINING);
  EXPECT_TRUE(t.cluster->nodes()[0].moving.has_value());
}

TEST(StoreCommands, AStoreThatHasJustDiedDoesNotCountAsAReplica) {
  CommandedCluster t;
  t.daemons[2].running = false;
  EXPECT_EQ(t.execute({NodeId(1), CommandedCluster::Order::REMOVE}).err, Errno::BUSY);
}

TEST(StoreCommands, SettingTheCurrentReplicaCountEndsAuto) {
  CommandedCluster t;
  EXPECT_EQ(t.execute({{}, CommandedCluster::Order::SET_REPLICAS, 0, false, false, 2}).err,
            Errno::OK);
  EXPECT_EQ(t.state.settings.replicas, 2);
}

TEST(HealingDriver, MaintenanceEndsByItself) {
  CommandedCluster t;
  EXPECT_EQ(t.execute({NodeId(1), CommandedCluster::Order::MAINTAIN, 3}).err, Errno::OK);
  EXPECT_NE(t.roleOfFirst().maintainedUntilSec, 0);
  t.run(5000);
  EXPECT_EQ(t.roleOfFirst().maintainedUntilSec, 0);
}

TEST(ChainController, AFailedStepFailsItsCallersAndTheLoopGoesOn) {
  CommandedCluster t;
  AdminCommand drain{NodeId(1), CommandedCluster::Order::DRAIN};
  t.state.proposalsFail = true;
  EXPECT_THROW(t.execute(drain), kj::Exception);
  t.run(kBeatMs);
  auto registration = t.registerRequest(3).send();
  t.run(kBeatMs);
  EXPECT_THROW(registration.wait(t.world.scope), kj::Exception);
  t.state.proposalsFail = false;
  EXPECT_EQ(t.execute(drain).err, Errno::OK);
  EXPECT_EQ(t.state.now.nodes.size(), 2U);
}

}  // namespace
}  // namespace dfs
