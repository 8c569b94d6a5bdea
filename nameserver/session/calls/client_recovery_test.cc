#include "nameserver/session/calls/client_recovery.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct RecoveryAlone : LeaseLayer {
  using LeaseLayer::LeaseLayer;

  void claim(CallOrigin caller, InodeId ino, bool last) {
    auto params = make<Rpc::ClaimParams>();
    auto lease = params.initLeases(1)[0];
    lease.setIno(ino.value);
    lease.setSequence(7);
    lease.setLease(schema::Lease::EXCLUSIVE);
    params.setLast(last);
    EXPECT_EQ(finish(recovery.claim(caller, params, nullptr)), Errno::OK);
  }

  LockService locks{env.clock, queries, replicator, table, grace, holders, pins};
  ClientRecovery recovery{queries, replicator, table, grace, pins, leases, locks};
};

TEST(ClientRecovery, TheCallsOfOneAttachAddUp) {
  Rig<RecoveryAlone> r({{kSessionA}, {}});
  auto caller = r.connect(r.a);
  r.claim(caller, kFileF, false);
  EXPECT_FALSE(r.grace.isOver());
  r.claim(caller, kRootInode, true);
  EXPECT_TRUE(r.grace.isOver());
  EXPECT_EQ(r.leases.table().heldCount(kSessionA), 2U);
}

TEST(ClientRecovery, ANewAttachDiscardsAnUnfinishedReclaim) {
  Rig<RecoveryAlone> r({{kSessionA}, {}});
  r.claim(r.connect(r.a), kFileF, false);
  r.claim(r.connect(r.a), kRootInode, true);
  EXPECT_EQ(r.leases.table().heldBy(kSessionA), std::vector{kRootInode});
}

}  // namespace
}  // namespace dfs::sessions_test
