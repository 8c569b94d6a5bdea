// An administrator breaks a lock (G16): nothing of its former holder lands after the next one has it.

#include "tests/sim/group_history.h"
#include "tests/sim/seeds.h"

namespace dfs {
namespace {

struct LockBreaking : GroupHistory {
  explicit LockBreaking(uint64_t seed = 7) : GroupHistory(3, true, seed) {
    for (auto file : {"db", "other"}) save(2, file);
    ino = get(vfs(0).lookup(kRootInode, "db"))->ino;
  }

  kj::Promise<Errno> lock(uint32_t i, FileHandle handle, uint32_t pid,
                          LockKind kind = LockKind::WRITE) {
    FileLock wish{InodeId(), pid, space, kind, {}, pid};
    return vfs(i).lock(handle, wish, true, kj::NEVER_DONE).eagerlyEvaluate(nullptr);
  }
  Task<Errno> breakLocksOf(uint32_t pid) {
    auto connection = co_await dialLeader();
    auto admin =
        connection->bootstrap().castAs<schema::NameDoor>().adminRequest().send().getAdmin();
    auto listed = co_await admin.locksRequest().send();
    for (auto one : listed.getLocks()) {
      if (one.getPid() != pid || one.getWaiting()) continue;
      auto request = admin.breakLocksRequest();
      request.setHolder(one);
      auto answer = co_await request.send();
      co_return answer.getErr();
    }
    co_return Errno::NO_ENT;
  }
  kj::Promise<Errno> change(FileHandle handle, uint64_t how) {
    auto errOf = [](auto&& outcome) { return outcome.err(); };
    if (how == 0) return writing(0, handle, "former").then(errOf);
    if (how == 1) return vfs(0).fallocate(handle, SpaceChange::PUNCH, 0, 3, true, nullptr);
    if (how == 2) return vfs(0).copyRange(source, 0, handle, 0, 5, nullptr).then(errOf);
    SetAttr set;
    set.size = true;
    set.to.size = 1;
    return vfs(0).setattr(ino, set, handle, {}).then(errOf);
  }
  Task<Errno> changeUntilRefused(FileHandle handle, uint64_t how) {
    for (;;) {
      auto err = co_await change(handle, how);
      if (err != Errno::OK) co_return err;
      co_await client(0).process->env.clock.sleep(world.random.between(1, 60));
    }
  }
  Task<Errno> lockAndWrite(uint32_t i, FileHandle handle) {
    auto err = co_await lock(i, handle, 3);
    if (err != Errno::OK) co_return err;
    auto written = co_await writing(i, handle, "successor");
    co_return written.err();
  }

  InodeId ino;
  FileHandle source = 0;  // of copies
  LockSpace space = LockSpace::POSIX;
};

void breakAmidFaults(uint64_t seed) {
  enum Fault { NONE, FAILOVER, SHORT_CUT, LONG_CUT, SLOW_SOURCE, FAULTS };
  LockBreaking c(seed);
  auto& random = c.world.random;
  auto fault = seed % FAULTS;
  c.space = random.below(2) == 0 ? LockSpace::POSIX : LockSpace::FLOCK;
  uint32_t next = fault == LONG_CUT ? 1 : random.below(2);
  c.save(2, "source");
  c.source = c.open(0, "source");
  auto former = c.open(0, "db"), bystander = c.open(0, "other"), successor = c.open(next, "db");
  ASSERT_EQ(c.get(c.lock(0, bystander, 2)), Errno::OK);
  for (auto n = random.between(1, 20); n > 0; --n)  // many earn a delegation
    ASSERT_EQ(c.get(c.lock(0, former, 1)), Errno::OK);
  if (fault == SLOW_SOURCE) {  // a copy then waits without having the lease on its target
    ASSERT_EQ(c.write(2, c.open(2, "source"), "leased"), Errno::OK);
    c.isolate(c.clientName(2));
  }
  kj::Promise<Errno> refused =
      c.changeUntilRefused(former, fault == SLOW_SOURCE ? 2 : random.below(4));
  kj::Promise<Errno> succeeded = c.lockAndWrite(next, successor);
  c.pass(random.between(1, 200));

  auto first = attempt<Errno>(c.breakLocksOf(1)).eagerlyEvaluate(nullptr);
  c.pass(random.below(12));
  if (fault == FAILOVER) c.killName(c.leading());
  if (fault == SHORT_CUT || fault == LONG_CUT) c.isolate(c.clientName(0));
  c.pass(fault == LONG_CUT ? 20'000 : 3'000);
  for (uint32_t i : {0, 2}) c.unisolate(c.clientName(i));
  c.startNames();
  c.expectWhole();
  auto err = c.get(kj::mv(first)).value.orDefault(Errno::IO);
  if (fault == FAILOVER && err != Errno::OK) err = c.get<Errno>(c.breakLocksOf(1));
  EXPECT_TRUE(err == Errno::OK || (fault == FAILOVER && err == Errno::NO_ENT))
      << nameOf(err).cStr();
  EXPECT_EQ(c.get(kj::mv(succeeded)), Errno::OK);
  EXPECT_EQ(c.get(kj::mv(refused)), Errno::IO);

  c.leadBy(c.follower());
  for (uint64_t how = 0; how < 4; ++how) EXPECT_EQ(c.get(c.change(former, how)), Errno::IO) << how;
  EXPECT_EQ(c.read(2, c.open(2, "db")), "successor");
  if (fault == LONG_CUT) return;
  EXPECT_EQ(c.write(0, bystander, "unharmed"), Errno::OK);
  EXPECT_EQ(c.get(c.lock(next, successor, 3, LockKind::NONE)), Errno::OK);
  EXPECT_EQ(c.get(c.lock(0, former, 1)), Errno::OK);
  c.pass(1'000);
  EXPECT_EQ(c.write(0, former, "locked again"), Errno::OK);
}

TEST(LockBreaks, G16NoChangeOfTheFormerHolderFollowsTheNextGrant) {
  quietLog();
  for (uint64_t seed = 1; seed <= fromEnvironment("DFS_SIM_SEEDS", 10) && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    breakAmidFaults(seed);
  }
}

TEST(LockBreaks, OnlyAWritersSqliteJournalIsFenced) {
  for (auto kind : {LockKind::READ, LockKind::WRITE}) {
    LockBreaking c;
    auto journal = c.make(0, "db-journal").opened.handle;
    ASSERT_EQ(c.get(c.lock(0, c.open(0, "db"), 1, kind)), Errno::OK);
    EXPECT_EQ(c.get<Errno>(c.breakLocksOf(1)), Errno::OK);
    EXPECT_EQ(c.write(0, journal, "page"), kind == LockKind::READ ? Errno::OK : Errno::IO);
  }
}

}  // namespace
}  // namespace dfs
