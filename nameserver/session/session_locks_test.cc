// Locks of files between two mounts.

#include "tests/support/nameserver/test_sessions.h"

namespace dfs {
namespace {

using namespace sessions_test;

constexpr auto kReadLock = schema::FileLock::Kind::READ;
constexpr auto kWriteLock = schema::FileLock::Kind::WRITE;
constexpr auto kUnlock = schema::FileLock::Kind::NONE;

TEST(SessionLocks, AreHeldWaitedForCancelledAndShown) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  uint64_t ino = w.create(w.a, "f").wait(w.world.scope).getOutcome().getIno();
  EXPECT_EQ(w.locked(w.a, ino, kWriteLock), Errno::OK);
  EXPECT_EQ(w.locked(w.b, ino, kReadLock), Errno::AGAIN);
  EXPECT_EQ(w.locked(w.b, 12345, kReadLock), Errno::STALE);
  auto waiting = w.lock(w.b, ino, kReadLock, true, 5);
  EXPECT_FALSE(w.done(waiting));
  auto shown = w.sessions->reports().locks(InodeId(), 10);
  ASSERT_EQ(shown.size(), 2u);
  EXPECT_EQ(shown[0].path, "/f");
  EXPECT_EQ(shown[0].host, "hosta");
  EXPECT_EQ(shown[0].lock.lock.pid, 1234u);
  EXPECT_TRUE(shown[1].lock.waiting);
  EXPECT_EQ(shown[1].host, "hostb");

  auto test = w.b.s().testLockRequest();
  World::fillLock(test.initLock(), ino, kReadLock);
  auto blocker = test.send().wait(w.world.scope);
  EXPECT_EQ(blocker.getBlocker().getKind(), kWriteLock);
  EXPECT_EQ(blocker.getBlocker().getPid(), 0u);  // of another host

  auto cancel = w.b.s().cancelLockRequest();
  cancel.setTicket(5);
  cancel.send().wait(w.world.scope);
  EXPECT_EQ(waiting.wait(w.world.scope).getErr(), Errno::INTR);
  auto again = w.lock(w.b, ino, kReadLock, true, 6);
  EXPECT_EQ(w.locked(w.a, ino, kUnlock), Errno::OK);
  EXPECT_EQ(again.wait(w.world.scope).getErr(), Errno::OK);
  auto bad = w.a.s().lockRequest();
  World::fillLock(bad.initLock(), ino, kReadLock);
  bad.getLock().setStart(100);
  EXPECT_EQ(bad.send().wait(w.world.scope).getErr(), Errno::INVAL);
  // A cancel that comes together with what it cancels is not too early.
  EXPECT_EQ(w.locked(w.a, ino, kReadLock), Errno::OK);
  auto both = w.lock(w.b, ino, kWriteLock, true, 7);
  auto early = w.b.s().cancelLockRequest();
  early.setTicket(7);
  auto sent = early.send();
  EXPECT_EQ(both.wait(w.world.scope).getErr(), Errno::INTR);
}

TEST(SessionLocks, PassOnOnlyAtTheFencedEndOfASilentHolder) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  uint64_t ino = w.create(w.b, "f").wait(w.world.scope).getOutcome().getIno();
  EXPECT_EQ(w.locked(w.a, ino, kWriteLock), Errno::OK);
  for (int i = 0; i < 10; ++i) {
    w.world.pass(3000);
    w.renew(w.b);
  }
  EXPECT_TRUE(w.queries.session(SessionId(101)) != nullptr);  // S2: nobody needs it
  auto wanted = w.lock(w.b, ino, kReadLock, true, 1);
  w.world.pass(2000);
  EXPECT_TRUE(w.queries.session(SessionId(101)) == nullptr);
  EXPECT_FALSE(w.done(wanted));  // C3: not settled
  w.cluster.fence->open();
  EXPECT_EQ(wanted.wait(w.world.scope).getErr(), Errno::OK);
}

TEST(SessionLocks, WhoOnlyTriesEndsASilentHolderToo) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  w.cluster.fence->open();
  uint64_t ino = w.create(w.b, "f").wait(w.world.scope).getOutcome().getIno();
  EXPECT_EQ(w.locked(w.a, ino, kWriteLock), Errno::OK);
  w.world.pass(8000);
  w.renew(w.b);
  EXPECT_EQ(w.locked(w.b, ino, kWriteLock), Errno::AGAIN);
  w.world.pass(1000);
  EXPECT_EQ(w.locked(w.b, ino, kWriteLock), Errno::AGAIN);
  w.world.pass(3000);
  EXPECT_EQ(w.locked(w.b, ino, kWriteLock), Errno::AGAIN);
  w.world.pass(100);
  EXPECT_EQ(w.locked(w.b, ino, kWriteLock), Errno::OK);
}

TEST(SessionLocks, S5AreClaimedInTheFirstPhaseAndGivenToNobodyBefore) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  uint64_t ino = w.create(w.a, "f").wait(w.world.scope).getOutcome().getIno();
  EXPECT_EQ(w.locked(w.a, ino, kWriteLock), Errno::OK);
  w.restart();
  EXPECT_EQ(w.attach(w.b, false), Errno::OK);
  EXPECT_EQ(w.claimLocks(w.b, {}), Errno::OK);
  auto wanted = w.lock(w.b, ino, kReadLock, true, 1);
  EXPECT_FALSE(w.done(wanted));
  EXPECT_EQ(w.attach(w.a, false), Errno::OK);
  EXPECT_EQ(w.claimLocks(w.a, {ino}), Errno::OK);
  EXPECT_TRUE(w.sessions->serving());
  EXPECT_FALSE(w.done(wanted));
  EXPECT_EQ(w.locked(w.a, ino, kUnlock), Errno::OK);
  EXPECT_EQ(wanted.wait(w.world.scope).getErr(), Errno::OK);
}

TEST(SessionLocks, AClaimOfWhatIsAnothersEndsTheSessionAndWhatIsNotClaimedIsFree) {
  World w;
  w.attach(w.a);
  w.attach(w.b);
  w.cluster.fence->open();
  uint64_t ino = w.create(w.a, "f").wait(w.world.scope).getOutcome().getIno();
  EXPECT_EQ(w.locked(w.a, ino, kWriteLock), Errno::OK);
  EXPECT_EQ(w.attach(w.a, false), Errno::OK);
  EXPECT_EQ(w.claimLocks(w.a, {}), Errno::OK);
  EXPECT_EQ(w.locked(w.b, ino, kWriteLock), Errno::OK);
  EXPECT_EQ(w.attach(w.a, false), Errno::OK);
  EXPECT_EQ(w.claimLocks(w.a, {ino}), Errno::STALE);
  w.world.pass(500);
  EXPECT_TRUE(w.queries.session(SessionId(101)) == nullptr);
  EXPECT_EQ(w.locked(w.b, ino, kReadLock), Errno::OK);
}

}  // namespace
}  // namespace dfs
