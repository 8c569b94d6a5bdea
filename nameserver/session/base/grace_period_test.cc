#include "nameserver/session/base/grace_period.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct GraceAlone : TableLayer {
  using TableLayer::TableLayer;
  GracePeriod grace{env.clock, queries, cluster, table};
};

TEST(GracePeriod, WaitsForTheStoresAndPausesDeletionMeanwhile) {
  Rig<GraceAlone> r;
  r.tasks->add(r.grace.awaitStores());
  auto request = r.grace.admit(r.connect(r.a));
  EXPECT_FALSE(r.done(request));
  EXPECT_TRUE(r.cluster.paused);
  r.cluster.witnesses->open();
  EXPECT_TRUE(r.done(request));
  EXPECT_FALSE(r.cluster.paused);
}

TEST(GracePeriod, EvictsAMissingSessionOnlyWhileARequestWaits) {
  Rig<BaseLayer> r({{kSessionA}, {}});
  auto caller = r.connect(r.b);
  r.world.pass(kSessionPeriodMs + 100);
  auto request = r.grace.admit(caller);
  request = nullptr;
  r.grace.tick();
  EXPECT_FALSE(r.isEvicted(kSessionA));
  request = r.grace.admit(caller);
  r.grace.tick();
  EXPECT_TRUE(r.isEvicted(kSessionA));
  EXPECT_FALSE(r.done(request));
  r.fence();
  EXPECT_TRUE(r.done(request));
}

TEST(GracePeriod, WithLoggedHoldersEndsWhenTheCachesOfMissingSessionsHaveExpired) {
  Rig<GraceAlone> r({{kSessionA}, std::vector<Holder>()});
  r.cluster.witnesses->open();
  r.tasks->add(r.grace.awaitStores());
  r.tasks->add(r.grace.awaitCacheExpiry(r.grace.startMs() + 3000));
  r.world.pass(2900);
  EXPECT_FALSE(r.grace.isOver());
  r.world.pass(200);
  EXPECT_TRUE(r.grace.isOver());
  EXPECT_TRUE(r.grace.awaits(kSessionA));
}

TEST(GracePeriod, RenewalsDoNotPostponeAReclaimForEver) {
  Rig<GraceAlone> r({{kSessionA}, {}});
  for (bool overdue : {false, true}) {
    r.world.pass(2 * kSessionPeriodMs);
    r.table.find(kSessionA)->heardMs = r.env.clock.bootMs();
    r.grace.evictIfOverdue(kSessionA);
    EXPECT_EQ(r.isEvicted(kSessionA), overdue);
  }
}

}  // namespace
}  // namespace dfs::sessions_test
