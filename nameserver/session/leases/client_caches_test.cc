#include "nameserver/session/leases/client_caches.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

TEST(ClientCaches, InvalidatesWhatItAllowedAndAllowsNothingThatAnotherHolds) {
  Rig<LeaseLayer> r;
  r.connect(r.a);
  r.caches.watches().attached(kSessionA, 1);
  auto attr = *r.queries.getattr(kFileF);
  EXPECT_TRUE(r.caches.allowAttributes(kSessionA, attr));
  auto change = r.caches.watches().begin({{kFileF, "", false}}, kSessionB);
  r.world.wait(change->forgotten());
  EXPECT_EQ(r.a.seen.invalidations, 1U);
  change = nullptr;
  r.hold(kSessionB, kFileF);
  EXPECT_FALSE(r.caches.allowAttributes(kSessionA, attr));
}

}  // namespace
}  // namespace dfs::sessions_test
