#include "nameserver/session/calls/session_lifecycle.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct LifecycleAlone : LeaseLayer {
  using LeaseLayer::LeaseLayer;

  Outcome<SessionLifecycle::Attached> attach(const RpcCaller& peer = {}) {
    auto params = make<schema::NameServer::AttachParams>();
    fillHello(params);
    params.setSession(kSessionA.value);
    params.setFresh(true);
    return lifecycle.attach(1, peer, params, make<schema::NameServer::AttachResults>())
        .wait(world.scope);
  }

  SessionLifecycle lifecycle{env.clock, queries, replicator, cluster,
                             stamper,   table,   leases,     caches};
};

TEST(SessionLifecycle, AReattachNeedsAReclaimAndOnlyItCanEndTheSession) {
  Rig<LifecycleAlone> r;
  auto first = r.attach()->origin;
  EXPECT_TRUE(r.table.current(first).reclaimed->isOpen());
  auto second = r.attach()->origin;
  EXPECT_FALSE(r.table.current(second).reclaimed->isOpen());
  EXPECT_THROW(r.finish(r.lifecycle.end(first)), kj::Exception);
  EXPECT_EQ(r.finish(r.lifecycle.end(second)), Errno::OK);
  EXPECT_EQ(r.attach().err(), Errno::STALE);
}

TEST(SessionLifecycle, ARestrictedMachineCannotTakeOrEndAnothersSession) {
  Rig<LifecycleAlone> r;
  ASSERT_TRUE(r.attach().ok());
  RpcCaller restricted{.access = Access::RESTRICTED};
  EXPECT_EQ(r.attach(restricted).err(), Errno::STALE);
  EXPECT_EQ(r.finish(r.lifecycle.died(restricted, kSessionA)), Errno::STALE);
  EXPECT_FALSE(r.isEvicted(kSessionA));
}

}  // namespace
}  // namespace dfs::sessions_test
