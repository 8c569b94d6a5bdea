#include "nameserver/session/space/free_space.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct SpaceAlone : GrantLayer {
  using GrantLayer::GrantLayer;

  TreeRequests requests{queries, replicator};
  OldDataMeter meter{env.clock, queries, {}};
  QuotaService quotaService{env, queries, stamper, barrier, ledger, quotas, requests, meter};
  TailTrimmer tails{env, queries, replicator, cluster, cluster, table, leases.table()};
  OrphanReaper reaper{env, queries, replicator, cluster, stamper, table, grace, pins, leases};
  FreeSpace space{env, queries, replicator, cluster, grace, quotaService, tails, reaper, meter};
};

TEST(FreeSpace, StatfsCombinesTheStoresSpaceWithTheMetadatasCounts) {
  Rig<SpaceAlone> r;
  auto results = r.make<Rpc::StatfsResults>();
  ASSERT_EQ(r.finish(r.space.statfs(r.connect(r.a), {}, results)), Errno::OK);
  auto stat = results.getStat();
  EXPECT_EQ(stat.getBytesFree(), r.cluster.space({}).bytesFree);
  EXPECT_EQ(stat.getBytesPast(), 0U);
  EXPECT_EQ(stat.getInodes() - stat.getInodesFree(), 2U);
}

}  // namespace
}  // namespace dfs::sessions_test
