#include "nameserver/session/calls/history_service.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct HistoryAlone : GrantLayer {
  using GrantLayer::GrantLayer;
  TreeRequests requests{queries, replicator};
  HistoryService history{queries, replicator,     stamper,          table,   grace, leases,
                         barrier, restoredBlocks, caches.watches(), requests};
};

TEST(HistoryService, TheTrashIncludesRemovalsThatADirectorysHolderHadQueued) {
  Rig<HistoryAlone> r;
  r.hold(kSessionB, kRootInode);
  r.world.pass(120'000);
  auto params = r.make<Rpc::DeletedParams>();
  params.initScope().setDirectory(kRootInode.value);
  auto results = r.make<Rpc::DeletedResults>();
  kj::Promise<Errno> listed = r.history.deleted(r.connect(r.a), params, results);
  EXPECT_FALSE(r.done(listed));
  r.commit(StoredState::unlinkF);
  r.release(kSessionB, kRootInode);
  ASSERT_EQ(r.finish(kj::mv(listed)), Errno::OK);
  ASSERT_EQ(results.getEntries().size(), 1U);
  EXPECT_EQ(results.getEntries()[0].getAttr().getIno(), kFileF.value);
}

}  // namespace
}  // namespace dfs::sessions_test
