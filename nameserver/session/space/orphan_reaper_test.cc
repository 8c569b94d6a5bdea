#include "nameserver/session/space/orphan_reaper.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct ReaperAlone : LeaseLayer {
  explicit ReaperAlone(const EarlierTerm& earlier) : LeaseLayer(earlier) {
    connect(a);
    connect(b);
    commit(unlinkF);
    tasks->add(reaper.run());
  }

  OrphanReaper reaper{env, queries, replicator, cluster, stamper, table, grace, pins, leases};
};

TEST(OrphanReaper, AsksTheLeaseHolderOnlyWhenNobodyElseUsesTheInode) {
  Rig<ReaperAlone> r;
  r.hold(kSessionA, kFileF);
  r.b.seen.uses = {kFileF.value};
  r.world.pass(5000);
  EXPECT_EQ(r.a.seen.asked, 0U);
  EXPECT_EQ(r.b.seen.asked, 1U);
  EXPECT_TRUE(r.queries.isOrphan(kFileF));
  r.b.seen.uses.clear();
  r.pins.replace(kSessionB, {});
  r.world.pass(1000);
  EXPECT_EQ(r.a.seen.asked, 1U);
  EXPECT_FALSE(r.queries.isOrphan(kFileF));
  EXPECT_EQ(r.reaper.reapedCount(), 1U);
}

TEST(OrphanReaper, KeepsAnInodeUntilADisconnectedSessionIsFenced) {
  Rig<ReaperAlone> r;
  r.table.evict(kSessionB, "test");
  r.world.pass(5000);
  EXPECT_TRUE(r.queries.isOrphan(kFileF));
  r.fence();
  r.world.pass(1000);
  EXPECT_FALSE(r.queries.isOrphan(kFileF));
}

}  // namespace
}  // namespace dfs::sessions_test
