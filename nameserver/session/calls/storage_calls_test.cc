#include "nameserver/session/calls/storage_calls.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct StorageAlone : LeaseLayer {
  using LeaseLayer::LeaseLayer;
  StorageCalls storage{env.clock, queries, replicator, cluster, stamper, table, grace, leases};
};

TEST(StorageCalls, PreallocatesDisjointRangesOfBoundedSize) {
  Rig<StorageAlone> r;
  auto a = r.connect(r.a);
  auto params = r.make<Rpc::AllotParams>();
  params.setInodes(10);
  auto first = r.make<Rpc::AllotResults>(), second = r.make<Rpc::AllotResults>();
  ASSERT_EQ(r.finish(r.storage.allot(a, params, first)), Errno::OK);
  ASSERT_EQ(r.finish(r.storage.allot(a, params, second)), Errno::OK);
  EXPECT_GE(second.getFirstInode(), first.getFirstInode() + 10);
  EXPECT_GE(second.getFirstGrant(), first.getFirstGrant() + 10);
  params.setInodes(1'000'000);
  EXPECT_EQ(r.finish(r.storage.allot(a, params, first)), Errno::INVAL);
}

TEST(StorageCalls, BlockRightsNeedARestrictedSessionThatHasReclaimed) {
  Rig<StorageAlone> r({{kSessionA}, {}});
  auto params = r.make<schema::Registry::BlockRightsParams>();
  params.setSession(kSessionA.value);
  auto results = r.make<schema::Registry::BlockRightsResults>();
  EXPECT_EQ(r.finish(r.storage.blockRights(params, results)), Errno::NOT_LIVE);
  r.table.find(kSessionA)->restrictions = Restrictions();
  EXPECT_EQ(r.finish(r.storage.blockRights(params, results)), Errno::AGAIN);
}

}  // namespace
}  // namespace dfs::sessions_test
