#include "nameserver/session/base/orphan_pins.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

TEST(OrphanPins, APinLastsUntilItsSessionIsFenced) {
  Rig<BaseLayer> r;
  r.connect(r.a);
  r.pins.pin(kSessionA, kFileF);
  r.table.evict(kSessionA, "test");
  r.world.pass(1);
  EXPECT_TRUE(r.pins.isPinned(kFileF));
  r.fence();
  EXPECT_FALSE(r.pins.isPinned(kFileF));
}

TEST(OrphanPins, AnInodeIsStaleOnlyForTheSessionThatDisclaimedIt) {
  Rig<BaseLayer> r;
  auto a = r.connect(r.a), b = r.connect(r.b);
  r.pins.disclaim(kSessionA, kFileF);
  EXPECT_TRUE(r.pins.isStaleFor(a, kFileF));
  EXPECT_FALSE(r.pins.isStaleFor(b, kFileF));
  r.pins.freed({kFileF});
  EXPECT_FALSE(r.pins.isStaleFor(a, kFileF));
}

}  // namespace
}  // namespace dfs::sessions_test
