// A client takes over from one that has crashed (U6 to U8), at moments that real mounts rarely hit.

#include "fuse-client/vfs/snapshots.h"
#include "tests/sim/crash_records.h"
#include "tests/sim/history.h"
#include "tests/sim/seeds.h"

namespace dfs {
namespace {

struct RecoveringHistory : CrashRecords, History {
  explicit RecoveringHistory(uint64_t seed = 7, uint32_t nameservers = 1)
      : History({.stores = 2,
                 .clients = 2,
                 .replicas = 2,
                 .delaysNames = true,
                 .nameservers = nameservers},
                true, seed) {
    beginRecording(*this);
  }

  void crash() {
    CrashRecords::crash(*this, []() {});
  }
  void crashAndLoseSession(InodeId leased) {
    CrashRecords::crash(*this, [&]() { KJ_REQUIRE(get(vfs(1).getattr(leased)).ok()); });
  }
  void interruptReplay(InodeId leased) {
    crashAndLoseSession(leased);
    while (nameCalls(0) == 0) pass(1);
    crash();
  }
  Errno lock(uint32_t i, FileHandle handle, LockKind kind, LockSpan span = {}) {
    return get(
        vfs(i).lock(handle, {InodeId(), 1, LockSpace::POSIX, kind, span}, false, kj::NEVER_DONE));
  }
  InodeId directory(InodeId parent, const std::string& name) {
    return get(vfs(0).mkdir(parent, name, 0755, {}))->ino;
  }
  InodeId leasedDirectory(const char* name) {
    auto top = directory(kRootInode, name);
    directory(top, "first");  // fetches inode numbers
    pass(200);
    return top;
  }
};

TEST(CrashRecoveryHistories, U6AHandleWhoseReplyWasCutOffEndsWithItsInode) {
  RecoveringHistory c;
  auto file = c.make(0, "f");
  c.crash();
  EXPECT_EQ(c.statistics(0)["handles"], 1);
  c.vfs(0).forget(file.attr.ino, 1);
  EXPECT_EQ(c.statistics(0)["handles"], 0);
}

TEST(CrashRecoveryHistories, U6TheHandleOfAnUnansweredOpenIsDropped) {
  RecoveringHistory c;
  auto file = c.make(0, "f");
  for (uint64_t request : {10, 12})
    ASSERT_TRUE(c.get(c.vfs(0).open(file.attr.ino, O_RDWR, {.request = request})).ok());
  c.CrashRecords::crash(c, []() {}, {.requests = {12}});
  EXPECT_EQ(c.statistics(0)["handles"], 2);
}

TEST(CrashRecoveryHistories, U6ARemovedFileThatTheKernelNeverHeardOfIsFreed) {
  RecoveringHistory c;
  ASSERT_TRUE(c.get(c.vfs(0).create(kRootInode, "", 0644, O_RDWR | O_CREAT, {})).ok());
  c.crash();
  EXPECT_TRUE(c.passUntil([&]() { return c.statistics(0)["files"] == 0; }, 10'000));
}

TEST(CrashRecoveryHistories, U7QueuedChangesAreReplayedWhetherOrNotTheyHadArrived) {
  RecoveringHistory c;
  for (uint64_t ms : {0, 49, 50, 51, 52, 53, 55, 60}) {
    auto top = c.leasedDirectory(std::to_string(ms).c_str());
    auto made = c.directory(top, "new");
    ASSERT_EQ(c.get(c.vfs(0).rmdir(top, "first", {})), Errno::OK);
    ASSERT_GT(c.statistics(0)["name"]["mutationsInFlight"], 0);
    c.pass(ms);
    c.crash();
    EXPECT_EQ(c.get(c.vfs(0).fsync(top, false)), Errno::OK) << ms;
    EXPECT_EQ(c.get(c.vfs(1).lookup(top, "new"))->ino, made);
    EXPECT_EQ(c.get(c.vfs(1).lookup(top, "first")).err(), Errno::NO_ENT);
  }
}

TEST(CrashRecoveryHistories, U7EachDirectoryReportsItsLostChanges) {
  RecoveringHistory c;
  std::vector tops{c.leasedDirectory("a"), c.leasedDirectory("b")};
  for (auto top : tops) c.directory(top, "new");
  c.interruptReplay(tops[0]);
  tops.insert(tops.begin() + 1, kRootInode);
  EXPECT_FALSE(c.vfs(0).isIdle());  // or an unmount might not report the loss
  for (auto top : tops) {
    EXPECT_EQ(c.get(c.vfs(0).fsync(top, false)), Errno::IO);
    EXPECT_EQ(c.get(c.vfs(0).fsync(top, false)), Errno::OK);
  }
  EXPECT_TRUE(c.vfs(0).isIdle());
}

TEST(CrashRecoveryHistories, U7AnUnmountReportsLostChanges) {
  RecoveringHistory c;
  auto top = c.leasedDirectory("a");
  c.directory(top, "new");
  c.interruptReplay(top);
  c.pass(30'000);
  EXPECT_TRUE(c.get(attempt(c.vfs(0).detach())) != nullptr);
}

TEST(CrashRecoveryHistories, U7NoCrashLosesAWrite) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    RecoveringHistory c(seed);
    auto below = [&c](uint64_t bound) { return c.world.random.next() % bound; };
    auto file = c.make(0, "f");
    auto handle = file.opened.handle, theirs = c.open(1, "f");
    for (size_t round = 10; round < 40; ++round) {
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", round " << round);
      auto text = std::to_string(round) + std::string(round / 3, 'x');
      ASSERT_EQ(c.write(0, handle, text), Errno::OK);
      if (below(2) == 0)
        c.done(below(60), c.vfs(0).fsync(file.attr.ino, below(2) == 0, handle).ignoreResult());
      if (below(3) == 0) c.pass(below(6'000));
      for (auto crashes = 1 + below(2); crashes > 0; --crashes) {
        c.crash();
        c.client(0).kernel->inode(file.attr.ino);
        if (below(8) == 0) c.killNames();
        c.pass(below(700));
        c.startNames();
      }
      if (below(2) == 0) EXPECT_EQ(c.read(1, theirs), text);
      EXPECT_EQ(c.get(c.vfs(0).fsync(file.attr.ino, false, handle)), Errno::OK);
      EXPECT_EQ(c.read(1, theirs), text);
    }
  }
}

TEST(CrashRecoveryHistories, U8AMountThatWaitsForTheCrashedOneSeesItsWrites) {
  for (uint32_t nameservers : {1, 3}) {
    RecoveringHistory c(7, nameservers);
    auto top = c.leasedDirectory("top");
    auto old = c.make(0, "old");
    auto theirs = c.open(1, "old");
    ASSERT_EQ(c.write(0, old.opened.handle, "old"), Errno::OK);
    auto queued = *c.get(c.vfs(0).create(top, "queued", 0644, O_RDWR | O_CREAT, {}));
    ASSERT_EQ(c.write(0, queued.opened.handle, "queued"), Errno::OK);
    c.get(c.vfs(0).release(queued.opened.handle));
    kj::Promise<Outcome<uint32_t>> appending = nullptr;
    c.CrashRecords::crash(c, [&]() {
      auto text = kj::heapArray<kj::byte>(asBytes(std::string(" and theirs")));
      appending = c.vfs(1).write(theirs, 0, kj::mv(text), {.append = true}, nullptr);
      c.pass(500);
    });
    EXPECT_EQ(c.get(c.vfs(1).lookup(top, "queued"))->ino, queued.attr.ino);
    EXPECT_EQ(c.read(1, c.get(c.vfs(1).open(queued.attr.ino, O_RDONLY, {}))->handle), "queued");
    EXPECT_TRUE(c.get(kj::mv(appending)).ok());
    EXPECT_EQ(c.read(1, theirs), "old and theirs");
    EXPECT_FALSE(c.lossTold(old));
  }
}

TEST(CrashRecoveryHistories, U8ASnapshotThatWaitsForTheCrashedOneHasItsWrites) {
  RecoveringHistory c;
  c.save(0, "first");
  c.makeWritten("f", "unsynced");
  kj::Promise<void> taken = nullptr;
  c.CrashRecords::crash(c, [&]() {
    kj::Promise<Outcome<SnapshotInfo>> taking = c.vfs(1).snapshots().create(kRootInode, "s", {});
    taken = taking.then([](auto&& made) { EXPECT_TRUE(made.ok()); }).eagerlyEvaluate(nullptr);
    c.pass(100);
  });
  ASSERT_TRUE(c.done(30'000, kj::mv(taken)));
  auto snap = c.get(c.vfs(1).lookup(kRootInode, ".snap"))->ino;
  auto kept = c.get(c.vfs(1).lookup(c.get(c.vfs(1).lookup(snap, "s"))->ino, "f"));
  EXPECT_EQ(kept->size, 8U);
}

TEST(CrashRecoveryHistories, U7AnUnansweredAppendFailsOnlyItsDescriptor) {
  RecoveringHistory c;
  auto file = c.makeWritten("f", "one");
  auto other = c.open(0, "f");
  c.CrashRecords::crash(c, []() {}, {.appending = {file.opened.handle}});
  EXPECT_EQ(c.write(0, file.opened.handle, "two"), Errno::IO);
  EXPECT_EQ(c.get(c.vfs(0).fsync(file.attr.ino, false, other)), Errno::OK);
  EXPECT_EQ(c.read(1, c.open(1, "f")), "one");
}

TEST(CrashRecoveryHistories, U7ALateSuccessorOverwritesNobody) {
  for (int crashes : {1, 2}) {
    RecoveringHistory c;
    auto quiet = c.makeWritten("quiet", "mine"), shared = c.makeWritten("shared", "mine");
    c.CrashRecords::crash(
        c, [&]() { ASSERT_EQ(c.write(1, c.open(1, "shared"), "theirs"), Errno::OK); });
    if (crashes == 2) {
      while (c.nameCalls(0) == 0) c.pass(1);
      c.crash();
    }
    EXPECT_FALSE(c.lossTold(quiet));
    EXPECT_TRUE(c.lossTold(shared));
    EXPECT_EQ(c.read(1, c.open(1, "quiet")), "mine");
    EXPECT_EQ(c.read(1, c.open(1, "shared")), "theirs");
    auto listing = *c.get(c.vfs(1).opendir(kRootInode));
    auto entries = *c.get(c.vfs(1).readdir(kRootInode, listing, 0, 100, false));
    std::erase_if(entries, [](auto& one) { return !one.name.starts_with("shared.recovered-"); });
    ASSERT_EQ(entries.size(), 1U);
    EXPECT_TRUE(c.read(1, c.open(1, entries[0].name.c_str())).starts_with("mine"));
  }
}

TEST(CrashRecoveryHistories, U8LocksAndQueuedChangesOutlastCrashesAtEveryStepOfATakeover) {
  for (uint32_t nameservers : {1, 3}) {
    RecoveringHistory c(7, nameservers);
    c.world.network.setDelayUs(900, 1'000);
    auto mine = c.make(0, "lock").opened.handle, theirs = c.open(1, "lock");
    ASSERT_EQ(c.lock(0, mine, LockKind::WRITE, {0, 9}), Errno::OK);
    for (uint64_t step = 0; step < 12; ++step) {
      SCOPED_TRACE(testing::Message() << nameservers << " name servers, step " << step);
      auto top = c.leasedDirectory(std::to_string(step).c_str());
      auto made = c.directory(top, "new");
      auto before = KJ_ASSERT_NONNULL(c.view()).sessions.size();
      c.crash();
      c.pass(kKernelMs + 3 * step);
      c.crash();
      if (step % 3 == 0) {
        c.pass(kKernelMs + 3 * step);
        auto leader = c.leader().value();
        c.killName(leader);
        c.startName(leader);
      }
      EXPECT_EQ(c.get(c.vfs(1).lookup(top, "new"))->ino, made);
      EXPECT_EQ(c.lock(1, theirs, LockKind::READ, {9, 9}), Errno::AGAIN);
      EXPECT_EQ(c.get(c.vfs(0).fsync(top, false)), Errno::OK);
      EXPECT_EQ(KJ_ASSERT_NONNULL(c.view()).sessions.size(), before);
    }
    EXPECT_EQ(c.lock(1, theirs, LockKind::WRITE, {10, 19}), Errno::OK);
    EXPECT_EQ(c.write(0, mine, "still mine"), Errno::OK);
  }
}

TEST(CrashRecoveryHistories, U8LocksUnderADelegationAreKept) {
  RecoveringHistory c;
  auto mine = c.make(0, "f").opened.handle, theirs = c.open(1, "f");
  for (uint64_t at = 0; at < 20; ++at) {
    ASSERT_EQ(c.lock(0, mine, LockKind::NONE), Errno::OK);
    ASSERT_EQ(c.lock(0, mine, LockKind::WRITE, {at, at}), Errno::OK);
  }
  c.crash();
  EXPECT_EQ(c.lock(1, theirs, LockKind::WRITE, {19, 19}), Errno::AGAIN);
  EXPECT_EQ(c.lock(1, theirs, LockKind::WRITE, {0, 18}), Errno::OK);
}

TEST(CrashRecoveryHistories, U8AnUnlockInProgressCostsNoOtherLock) {
  RecoveringHistory c;
  auto mine = c.make(0, "f").opened.handle, theirs = c.open(1, "f");
  ASSERT_EQ(c.lock(0, mine, LockKind::WRITE), Errno::OK);
  c.world.network.cut("names", c.clientName(0));
  FileLock part{InodeId(), 1, LockSpace::POSIX, LockKind::NONE, {0, 9}};
  auto unlocking = c.client(0).call(c.vfs(0).lock(mine, part, false, kj::NEVER_DONE));
  c.pass(10);
  ASSERT_EQ(c.lock(1, theirs, LockKind::WRITE, {0, 9}), Errno::OK);
  c.crash();
  c.unisolate(c.clientName(0));
  EXPECT_EQ(c.write(0, mine, "text"), Errno::OK);
  EXPECT_EQ(c.lock(1, theirs, LockKind::WRITE, {10, 10}), Errno::AGAIN);
}

TEST(CrashRecoveryHistories, U8AnyNumberOfLockedRangesIsKept) {
  constexpr uint64_t kBytes = 400;
  for (uint64_t seed = 1; seed <= fromEnvironment("DFS_SIM_SEEDS", 4) && !HasFailure(); ++seed) {
    RecoveringHistory c(seed);
    SimRandom random(seed);
    auto mine = c.make(0, "f").opened.handle, theirs = c.open(1, "f");
    std::vector model(kBytes, LockKind::NONE);
    for (int round = 0; round < 4; ++round) {
      for (auto left = random.between(1, 600); left > 0; --left) {
        auto start = random.below(kBytes);
        auto end = kj::min(kBytes - 1, start + random.below(random.below(150) == 0 ? kBytes : 2));
        auto kind = static_cast<LockKind>(random.below(3));
        ASSERT_EQ(c.lock(0, mine, kind, {start, end}), Errno::OK);
        std::ranges::fill(std::span(model).subspan(start, end - start + 1), kind);
      }
      for (auto left = random.between(1, 2); left > 0; --left) c.crash();
      ASSERT_EQ(c.write(0, mine, "still mine"), Errno::OK) << "seed " << seed;
      for (uint64_t at = 0; at < kBytes; ++at) {
        FileLock wish{InodeId(), 1, LockSpace::POSIX, LockKind::WRITE, {at, at}};
        ASSERT_EQ(c.get(c.vfs(1).testLock(theirs, wish))->kind, model[at]) << seed << " " << at;
      }
    }
  }
}

TEST(CrashRecoveryHistories, U7AWaitToTurnAWriteLockIntoAWiderReadLockGoesOn) {
  for (auto [isRefused, isRead] : {std::pair(false, false), {true, false}, {true, true}}) {
    RecoveringHistory c;
    auto mine = c.make(0, "f").opened.handle, theirs = c.open(1, "f");
    ASSERT_EQ(c.lock(0, mine, LockKind::WRITE, {0, 9}), Errno::OK);
    ASSERT_EQ(c.lock(1, theirs, LockKind::WRITE, {10, 19}), Errno::OK);
    FileLock wider{InodeId(), 1, LockSpace::POSIX, LockKind::READ, {0, 19}};
    for (int crashes = 0; crashes < 2; ++crashes) {
      auto waiting = c.client(0).call(c.vfs(0).lock(mine, wider, true, kj::NEVER_DONE));
      c.pass(2'000);
      c.crash();
    }
    if (isRead) ASSERT_EQ(c.lock(1, theirs, LockKind::READ, {0, 0}), Errno::OK);
    auto repeated = c.client(0).call(c.vfs(0).lock(mine, wider, !isRefused, kj::NEVER_DONE));
    c.pass(2'000);
    EXPECT_EQ(c.lock(1, theirs, LockKind::WRITE, {9, 9}), Errno::AGAIN);
    // After a refusal the program takes its write lock for granted.
    EXPECT_EQ(c.write(0, mine, "text"), isRead ? Errno::IO : Errno::OK);
    if (isRefused && !isRead) EXPECT_EQ(c.lock(1, theirs, LockKind::READ, {9, 9}), Errno::AGAIN);
    ASSERT_EQ(c.lock(1, theirs, LockKind::NONE), Errno::OK);
    c.pass(100);
    EXPECT_EQ(c.lock(1, theirs, LockKind::WRITE, {19, 19}), isRefused ? Errno::OK : Errno::AGAIN);
  }
}

TEST(CrashRecoveryHistories, U8AnUnlockThatWasRefusedIsNotCarriedOutByACrash) {
  RecoveringHistory c;
  auto mine = c.make(0, "f").opened.handle, theirs = c.open(1, "f");
  ASSERT_EQ(c.lock(0, mine, LockKind::WRITE, {0, 4}), Errno::OK);
  uint64_t at = 10;
  while (c.lock(0, mine, LockKind::WRITE, {at, at}) == Errno::OK) at += 2;
  ASSERT_NE(c.lock(0, mine, LockKind::NONE, {2, 2}), Errno::OK);
  c.crash();
  EXPECT_EQ(c.lock(1, theirs, LockKind::READ, {2, 2}), Errno::AGAIN);
}

TEST(CrashRecoveryHistories, U7ALateSuccessorFailsTheDescriptorsOfItsLocks) {
  RecoveringHistory c;
  auto mine = c.make(0, "f").opened.handle, theirs = c.open(1, "f");
  ASSERT_EQ(c.lock(0, mine, LockKind::WRITE), Errno::OK);
  c.crashAndLoseSession(c.leasedDirectory("a"));
  for (auto kind : {LockKind::WRITE, LockKind::NONE}) ASSERT_EQ(c.lock(1, theirs, kind), Errno::OK);
  EXPECT_EQ(c.write(0, mine, "late"), Errno::IO);
  c.crash();
  EXPECT_EQ(c.write(0, mine, "late"), Errno::IO);
  EXPECT_EQ(c.read(1, theirs), "");
  ASSERT_EQ(c.lock(0, mine, LockKind::WRITE), Errno::OK);
  EXPECT_EQ(c.write(0, mine, "locked again"), Errno::OK);
}

TEST(CrashRecoveryHistories, U8ARemovedFileSurvivesASlowRoundOfQuestions) {
  // The round begins before the new session, and comes to the lease holder after its end.
  RecoveringHistory c;
  auto made = *c.get(c.vfs(0).create(kRootInode, "", 0644, O_RDWR | O_CREAT, {}));
  ASSERT_EQ(c.write(0, made.opened.handle, "kept"), Errno::OK);
  c.isolate(c.clientName(1));
  ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
  c.pass(600);
  c.crash();
  c.client(0).kernel->inode(made.attr.ino);
  c.pass(1'500);
  c.unisolate(c.clientName(1));
  c.pass(30'000);
  EXPECT_EQ(c.read(0, made.opened.handle), "kept");
}

TEST(CrashRecoveryHistories, U8AnUnmountWhileTheSuccessorAttachesLeavesNoSession) {
  for (uint64_t ms = 0; ms < 60; ms += 3) {
    RecoveringHistory c;
    auto before = KJ_ASSERT_NONNULL(c.view()).sessions;
    c.crash();
    c.pass(ms);
    ASSERT_TRUE(c.done(60'000, c.vfs(0).detach()));
    c.pass(1'000);
    auto after = KJ_ASSERT_NONNULL(c.view()).sessions;
    for (auto session : after) ASSERT_EQ(std::ranges::count(before, session), 1) << ms;
  }
}

}  // namespace
}  // namespace dfs
