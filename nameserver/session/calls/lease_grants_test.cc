#include "nameserver/session/calls/lease_grants.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

TEST(LeaseGrants, OffersNothingInATreeBeingDrainedOrInAnotherClientsCache) {
  Rig<GrantLayer> r;
  r.connect(r.a);
  auto attr = *r.queries.getattr(kFileF);
  auto offer = [&]() { return r.grants.offer(kSessionA, attr, r.make<schema::Attr>()); };
  {
    LeaseBarrier::Closure draining(r.barrier, kRootInode);
    EXPECT_EQ(offer(), 0U);
  }
  EXPECT_NE(offer(), 0U);
  r.release(kSessionA, kFileF);
  r.caches.watches().attached(kSessionB, 1);
  ASSERT_TRUE(r.caches.allowAttributes(kSessionB, attr));
  EXPECT_EQ(offer(), 0U);
  EXPECT_FALSE(r.grants.mayGrantToCreator(kSessionA, attr));
}

}  // namespace
}  // namespace dfs::sessions_test
