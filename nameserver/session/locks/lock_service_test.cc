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

}  // namespace
}  // namespace dfs::sessions_test
