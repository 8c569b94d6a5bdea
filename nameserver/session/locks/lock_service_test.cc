#include "nameserver/session/locks/lock_service.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct LocksAlone : BaseLayer {
  using BaseLayer::BaseLayer;

  kj::Promise<Errno> lock(CallOrigin caller, InodeId ino, bool wait = false) {
    auto params = make<Rpc::LockParams>();
    World::fillLock(params.initLock(), ino.value, schema::FileLock::Kind::WRITE);
    params.setWait(wait);
    return locks.lock(caller, params, make<Rpc::LockResults>());
  }
  FileLock firstLock() const { return locks.table().list(InodeId(), 1).at(0).lock; }
  kj::Promise<Errno> breakLocks(SessionId id, FileLock holder, bool force) {
    kj::Promise<Outcome<LockService::Broken>> broken = locks.breakLocks(id, holder, force);
    return broken.then([](auto&& outcome) { return outcome.err(); });
  }

  LockService locks{env.clock, queries, replicator, table, grace, holders, pins};
};

TEST(LockService, AnAbandonedRequestLeavesTheQueueAndGetsNobodyEvicted) {
  Rig<LocksAlone> r;
  auto a = r.connect(r.a), b = r.connect(r.b);
  ASSERT_EQ(r.finish(r.lock(a, kFileF)), Errno::OK);
  auto blocked = r.lock(b, kFileF, true);
  r.world.pass(kSessionPeriodMs + 100);
  blocked = nullptr;
  r.locks.tick();
  EXPECT_FALSE(r.isEvicted(kSessionA));
  blocked = r.lock(b, kFileF, true);
  EXPECT_FALSE(r.done(blocked));
  r.locks.tick();
  r.fence();
  EXPECT_EQ(r.finish(kj::mv(blocked)), Errno::OK);
}

TEST(LockService, RecallsADelegationAndRespectsTheReturnedLocks) {
  Rig<LocksAlone> r;
  auto a = r.connect(r.a), b = r.connect(r.b);
  auto delegate = r.make<Rpc::DelegateLocksParams>();
  delegate.setIno(kFileF.value);
  ASSERT_EQ(r.finish(r.locks.delegateLocks(a, delegate, nullptr)), Errno::OK);
  auto tried = r.lock(b, kFileF);
  EXPECT_FALSE(r.done(tried));
  EXPECT_EQ(r.a.seen.lockRecalls, 1U);
  auto returned = r.make<Rpc::ReturnLocksParams>();
  returned.setIno(kFileF.value);
  World::fillLock(returned.initLocks(1)[0], kFileF.value, schema::FileLock::Kind::READ);
  EXPECT_EQ(r.locks.returnLocks(a, returned, nullptr), Errno::OK);
  EXPECT_EQ(r.finish(kj::mv(tried)), Errno::AGAIN);
}

TEST(LockService, AfterAFailoverOnlyFilesThatAMissingSessionMayHaveLockedWait) {
  Rig<LocksAlone> r({{kSessionA}, std::vector<Holder>{{kFileF, kSessionA, true}}});
  auto b = r.connect(r.b);
  EXPECT_EQ(r.finish(r.lock(b, kRootInode)), Errno::OK);
  auto tried = r.lock(b, kFileF);
  r.world.pass(kSessionPeriodMs + 100);
  EXPECT_FALSE(r.done(tried));
  r.grace.tick();
  r.fence();
  EXPECT_EQ(r.finish(kj::mv(tried)), Errno::OK);
}

TEST(LockService, BreaksNoLockThatHasChangedHands) {
  Rig<LocksAlone> r;
  auto a = r.connect(r.a), b = r.connect(r.b);
  ASSERT_EQ(r.finish(r.lock(a, kFileF)), Errno::OK);
  auto otherPid = r.firstLock(), otherOwner = r.firstLock();
  otherPid.pid += 1;
  otherOwner.owner += 1;
  EXPECT_EQ(r.finish(r.breakLocks(a.session, otherPid, true)), Errno::CHANGED);
  EXPECT_EQ(r.finish(r.breakLocks(a.session, otherOwner, true)), Errno::CHANGED);
  EXPECT_EQ(r.finish(r.breakLocks(b.session, r.firstLock(), true)), Errno::CHANGED);
  EXPECT_EQ(r.finish(r.lock(b, kFileF)), Errno::AGAIN);
}

TEST(LockService, ALiveHolderThatKeepsItsLockIsEvictedOnlyByForce) {
  Rig<LocksAlone> r;
  ASSERT_EQ(r.finish(r.lock(r.connect(r.a), kFileF)), Errno::OK);
  auto keepRenewing = [&r]() {
    for (uint64_t ms = 0; ms < 2 * kSessionPeriodMs; ms += 1000) {
      r.table.find(kSessionA)->heardMs = r.env.clock.bootMs();
      r.world.pass(1000);
    }
  };
  auto asked = r.breakLocks(kSessionA, r.firstLock(), false);
  keepRenewing();
  EXPECT_EQ(r.finish(kj::mv(asked)), Errno::TIMED_OUT);
  EXPECT_FALSE(r.isEvicted(kSessionA));
  auto forced = r.breakLocks(kSessionA, r.firstLock(), true);
  keepRenewing();
  EXPECT_FALSE(r.done(forced));
  r.fence();
  EXPECT_EQ(r.finish(kj::mv(forced)), Errno::OK);
  EXPECT_TRUE(r.locks.table().empty());
}

TEST(LockService, TheMarkThatOldMetadataHasOnInode0IsRemoved) {
  Rig<LocksAlone> r({{kSessionA}, std::vector<Holder>{{InodeId(), kSessionA, true}}});
  r.tasks->add(r.holders.run());
  r.world.pass(10'000);
  EXPECT_TRUE(r.queries.holders().empty());
}

TEST(LockService, BreakingEvictsAnUnresponsiveHolder) {
  Rig<LocksAlone> r;
  ASSERT_EQ(r.finish(r.lock(r.connect(r.a), kFileF)), Errno::OK);
  auto asked = r.breakLocks(kSessionA, r.firstLock(), false);
  r.world.pass(2 * kSessionPeriodMs);
  r.fence();
  EXPECT_EQ(r.finish(kj::mv(asked)), Errno::OK);
}

}  // namespace
}  // namespace dfs::sessions_test
