#include "nameserver/session/base/session_table.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct EventLog final : SessionObserver {
  void sessionDetached(SessionId) override { events += "detached "; }
  void sessionEnded(SessionId, bool clean) override { events += clean ? "ended " : "evicted "; }
  void sessionFenced(SessionId, bool) override { events += "fenced"; }
  std::string events;
};

TEST(SessionTable, KeepsAnEvictedSessionUntilItsEndIsCommittedAndFenced) {
  EventLog log;
  Rig<TableLayer> r;
  auto caller = r.connect(r.a);
  r.table.observe(log);
  r.replicator.held = true;
  r.table.evict(kSessionA, "test");
  r.table.end(kSessionA);
  EXPECT_THROW(r.table.current(caller), kj::Exception);
  r.world.pass(1);
  EXPECT_EQ(log.events, "detached ");
  r.replicator.let();
  r.world.pass(1);
  EXPECT_EQ(log.events, "detached evicted ");
  EXPECT_NE(r.table.find(kSessionA), nullptr);
  r.fence();
  EXPECT_EQ(log.events, "detached evicted fenced");
  EXPECT_EQ(r.table.find(kSessionA), nullptr);
  EXPECT_EQ(r.table.endedCount(), 1U);
}

TEST(SessionTable, LogsNoEndWhileAClientMayRelyOnAnEarlierLeader) {
  Rig<TableLayer> r({{kSessionA, kSessionB}, {}});
  r.table.inheritRights(r.env.clock.bootMs() + 3'000);
  r.connect(r.b);
  r.table.evict(kSessionA, "test");
  r.table.evict(kSessionB, "test");
  r.world.pass(2'900);
  EXPECT_TRUE(r.isEvicted(kSessionA));
  EXPECT_FALSE(r.table.find(kSessionA)->ended.isOpen());
  EXPECT_TRUE(r.table.find(kSessionB)->ended.isOpen());
  r.world.pass(200);
  EXPECT_TRUE(r.table.find(kSessionA)->ended.isOpen());
}

TEST(SessionTable, LogsNoEvictionUntilTheCacheRightHasExpiredOrIsGivenUp) {
  Rig<TableLayer> r;
  for (auto* client : {&r.a, &r.b}) {
    auto id = r.connect(*client).session;
    r.table.extendCacheRight(id, 3'000);
    r.table.evict(id, "test");
  }
  r.world.pass(1'000);
  EXPECT_FALSE(r.table.find(kSessionB)->ended.isOpen());
  r.table.endCacheRight(*r.table.find(kSessionB));
  r.world.pass(1);
  EXPECT_TRUE(r.table.find(kSessionB)->ended.isOpen());
  r.world.pass(1'900);
  EXPECT_FALSE(r.table.find(kSessionA)->ended.isOpen());
  r.world.pass(200);
  EXPECT_TRUE(r.table.find(kSessionA)->ended.isOpen());
}

TEST(SessionTable, LogsACleanEndAtOnce) {
  Rig<TableLayer> r;
  r.table.extendCacheRight(r.connect(r.a).session, 3'000);
  r.table.end(kSessionA);
  r.world.pass(1);
  EXPECT_TRUE(r.table.find(kSessionA)->ended.isOpen());
}

TEST(SessionTable, ANewAttachCancelsTheCallsOfTheOldOne) {
  Rig<TableLayer> r;
  auto old = r.connect(r.a);
  auto call = r.table.current(old).canceler.wrap<void>(kj::NEVER_DONE);
  auto next = r.connect(r.a);
  ASSERT_TRUE(r.done(call));
  EXPECT_THROW(call.wait(r.world.scope), kj::Exception);
  EXPECT_THROW(r.table.current(old), kj::Exception);
  EXPECT_EQ(r.table.current(next).id, kSessionA);
}

TEST(SessionTable, EvictsADisconnectedCommandAfterTheTimeoutAndAMountAfterAnHour) {
  Rig<TableLayer> r;
  r.table.current(r.connect(r.a)).isCommand = true;
  r.connect(r.b);
  r.table.connectionGone(r.a.id);
  r.table.connectionGone(r.b.id);
  r.table.evictAbandoned();
  EXPECT_FALSE(r.isEvicted(kSessionA));
  r.world.pass(kSessionPeriodMs + 100);
  r.table.evictAbandoned();
  EXPECT_TRUE(r.isEvicted(kSessionA));
  EXPECT_FALSE(r.isEvicted(kSessionB));
  r.world.pass(kSessionIdleEndMs);
  r.table.evictAbandoned();
  EXPECT_TRUE(r.isEvicted(kSessionB));
}

}  // namespace
}  // namespace dfs::sessions_test
