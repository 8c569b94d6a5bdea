// A mount that decides on a file's POSIX locks itself (G13): nobody can tell, whatever fails.

#include "tests/sim/group_history.h"

namespace dfs {
namespace {

struct Delegated : GroupHistory {
  // Client 0 has the delegation of one file, which all clients have open.
  explicit Delegated(uint32_t members = 3) : GroupHistory(members) {
    save(0, "db");
    for (uint32_t i = 0; i < clients(); ++i) handles.push_back(open(i, "db"));
    for (int i = 0; i < 10; ++i) {
      EXPECT_EQ(lock(0, 1, LockKind::WRITE), Errno::OK);
      EXPECT_EQ(lock(0, 1, LockKind::NONE), Errno::OK);
    }
    pass(1'000);
  }

  static FileLock wish(uint64_t owner, LockKind kind, LockSpan span = {0, 9}) {
    return {InodeId(), owner, LockSpace::POSIX, kind, span, static_cast<uint32_t>(owner)};
  }
  kj::Promise<Errno> ask(uint32_t i, FileLock lock, bool wait) {
    return client(i)
        .call(vfs(i).lock(handles[i], lock, wait, kj::NEVER_DONE))
        .eagerlyEvaluate(nullptr);
  }
  Errno lock(uint32_t i, uint64_t owner, LockKind kind, LockSpan span = {0, 9}) {
    return get(ask(i, wish(owner, kind, span), false));
  }
  FileLock blocker(uint32_t i, uint64_t owner) {
    return *get(vfs(i).testLock(handles[i], wish(owner, LockKind::WRITE)));
  }
  void lockWithoutCall() {
    auto before = nameCalls(0);
    EXPECT_EQ(lock(0, 1, LockKind::WRITE), Errno::OK);
    EXPECT_EQ(nameCalls(0), before);
  }

  std::vector<FileHandle> handles;
};

TEST(LockDelegations, LocalOwnersExcludeEachOtherWithoutACall) {
  Delegated c;
  auto before = c.nameCalls(0);
  EXPECT_EQ(c.lock(0, 1, LockKind::READ), Errno::OK);
  EXPECT_EQ(c.lock(0, 2, LockKind::READ), Errno::OK);
  EXPECT_EQ(c.lock(0, 2, LockKind::WRITE), Errno::AGAIN);
  EXPECT_EQ(c.lock(0, 2, LockKind::WRITE, {10, 19}), Errno::OK);
  EXPECT_EQ(c.blocker(0, 2).pid, 1U);
  EXPECT_EQ(c.get(c.vfs(0).flush(c.handles[0], 1)), Errno::OK);
  EXPECT_EQ(c.lock(0, 2, LockKind::WRITE), Errno::OK);
  EXPECT_EQ(c.nameCalls(0), before);
}

TEST(LockDelegations, AnotherMountMeetsExactlyWhatIsHeld) {
  for (bool tests : {false, true}) {
    Delegated c;
    c.lockWithoutCall();
    if (tests) EXPECT_EQ(c.blocker(1, 1).kind, LockKind::WRITE);
    EXPECT_EQ(c.lock(1, 1, LockKind::READ), Errno::AGAIN);
    EXPECT_EQ(c.lock(1, 1, LockKind::WRITE, {10, 19}), Errno::OK);
    EXPECT_EQ(c.lock(0, 1, LockKind::READ, {10, 19}), Errno::AGAIN);
    auto waiting = c.ask(1, c.wish(1, LockKind::WRITE), true);
    EXPECT_EQ(c.lock(0, 1, LockKind::NONE), Errno::OK);
    EXPECT_EQ(c.get(kj::mv(waiting), 1'000), Errno::OK);
  }
}

TEST(LockDelegations, LocalWaitersGetTheirTurnAndDeadlocksAreFound) {
  Delegated c;
  c.lockWithoutCall();
  EXPECT_EQ(c.lock(0, 2, LockKind::WRITE, {10, 19}), Errno::OK);
  auto waiting = c.ask(0, c.wish(2, LockKind::WRITE), true);
  c.pass(500);
  EXPECT_EQ(c.get(c.ask(0, c.wish(1, LockKind::WRITE, {10, 19}), true)), Errno::DEAD_LOCK);
  EXPECT_EQ(c.lock(0, 1, LockKind::NONE), Errno::OK);
  EXPECT_EQ(c.get(kj::mv(waiting), 1'000), Errno::OK);
}

TEST(LockDelegations, LocksSurviveALostConnectionARestartAndAFailover) {
  for (int fault = 0; fault < 3; ++fault) {
    Delegated c(fault == 1 ? 1 : 3);
    c.lockWithoutCall();
    c.isolate(c.clientName(0));
    if (fault > 0) c.killName(c.leading());
    if (fault == 1) c.startNames();
    auto other = c.ask(1, c.wish(1, LockKind::WRITE), false);
    c.pass(fault == 0 ? 7'000 : 5'000);
    c.unisolate(c.clientName(0));
    EXPECT_EQ(c.get(kj::mv(other)), Errno::AGAIN) << fault;
    EXPECT_EQ(c.write(0, c.handles[0], "still locked"), Errno::OK) << fault;
  }
}

TEST(LockDelegations, AMountThatIsCutOffGrantsNothingAfterItsEviction) {
  Delegated c;
  c.isolate(c.clientName(0));
  EXPECT_EQ(c.get(c.ask(1, c.wish(1, LockKind::WRITE), false), 15'000), Errno::OK);
  auto late = c.ask(0, c.wish(1, LockKind::WRITE), false);
  c.pass(1'000);
  EXPECT_FALSE(late.poll(c.world.scope));
  c.unisolate(c.clientName(0));
  EXPECT_EQ(c.get(kj::mv(late)), Errno::AGAIN);
}

TEST(LockDelegations, AnUnusedOneIsReturnedWithItsLocks) {
  Delegated c;
  c.lockWithoutCall();
  c.pass(16'000);
  c.isolate(c.clientName(0));
  EXPECT_EQ(c.get(c.ask(1, c.wish(1, LockKind::WRITE), false), 1'000), Errno::AGAIN);
  EXPECT_EQ(c.get(c.ask(1, c.wish(1, LockKind::WRITE, {10, 19}), false), 1'000), Errno::OK);
}

}  // namespace
}  // namespace dfs
