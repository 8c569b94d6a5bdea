// A client's state moves to a new client (U3), also where real mounts are hard to get into that state.

#include "tests/sim/history.h"

#include "fuse-client/vfs/quotas.h"

namespace dfs {
namespace {

struct RemountHistory : History {
  void saveAndStop() {
    auto& transfer = vfs(0).transfer();
    ASSERT_TRUE(done(60'000, transfer.prepare()));
    for (int i = 0; !transfer.settle(0).empty(); ++i) {
      ASSERT_LT(i, 1000) << transfer.settle(0);
      pass(10);
    }
    transfer.save(state.initRoot<schema::ClientState>());
    killClient(0);
  }
  void resume() { startClient(0, state.getRoot<schema::ClientState>().asReader()); }
  void remount() {
    saveAndStop();
    resume();
  }
  Errno lock(uint32_t i, FileHandle handle, bool wait = false) {
    FileLock all;
    all.owner = 1;
    all.kind = LockKind::WRITE;
    return get(vfs(i).lock(handle, all, wait, kj::NEVER_DONE));
  }

  capnp::MallocMessageBuilder state;
};

TEST(RemountHistories, U2NoQuotaReservationIsLeftBehind) {
  RemountHistory c;
  c.get(c.vfs(0).quotas().set(kRootInode, {1U << 20}, {}));
  auto theirs = c.make(1, "theirs");
  c.save(0, "mine");
  c.remount();
  EXPECT_TRUE(c.get(c.writing(1, theirs.opened.handle, std::string(1'000'000, 'x')), 2'000).ok());
}

TEST(RemountHistories, U3NoRequestIsTakenForARepeatOfAnEarlierOne) {
  RemountHistory c;
  auto file = c.make(0, "f");
  for (const char* text : {"one", "two", "six"}) {
    ASSERT_EQ(c.write(0, file.opened.handle, text), Errno::OK);
    c.save(0, text);
    c.remount();
    EXPECT_EQ(c.read(1, c.open(1, "f")), text);
    c.expectSaved(1, text);
  }
}

TEST(RemountHistories, U3LocksAndDeletedFilesOutlastARestartOfTheNameServerMeanwhile) {
  RemountHistory c;
  auto locked = c.make(0, "locked"), deleted = c.makeWritten("deleted", "kept");
  ASSERT_EQ(c.lock(0, locked.opened.handle), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(1).unlink(kRootInode, "deleted", {})), Errno::OK);
  c.saveAndStop();
  c.killNames();
  c.resume();
  c.pass(2'000);
  c.startNames();
  c.pass(30'000);
  EXPECT_EQ(c.lock(1, c.open(1, "locked")), Errno::AGAIN);
  EXPECT_EQ(c.read(0, deleted.opened.handle), "kept");
}

TEST(RemountHistories, U3LocksThatAreLostMeanwhileStayLost) {
  RemountHistory c;
  auto file = c.make(0, "f");
  ASSERT_EQ(c.lock(0, file.opened.handle), Errno::OK);
  c.saveAndStop();
  ASSERT_EQ(c.lock(1, c.open(1, "f"), true), Errno::OK);
  c.resume();
  EXPECT_EQ(c.write(0, file.opened.handle, "x"), Errno::IO);
  c.remount();
  EXPECT_EQ(c.write(0, file.opened.handle, "x"), Errno::IO);
  c.save(0, "other");
}

TEST(RemountHistories, S3AMappingThatLostItsLockIsNotWrittenBackThroughANewerHandle) {
  RemountHistory c;
  auto old = c.make(0, "f").opened.handle, theirs = c.open(1, "f");
  ASSERT_EQ(c.lock(0, old), Errno::OK);
  c.saveAndStop();
  ASSERT_EQ(c.lock(1, theirs, true), Errno::OK);
  ASSERT_EQ(c.write(1, theirs, "theirs"), Errno::OK);
  c.resume();
  auto newer = c.open(0, "f");
  auto writeBack = [&]() {
    return c
        .get(c.vfs(0).write(newer, 0, kj::heapArray<kj::byte>({'x'}), {.fromWriteback = true},
                            nullptr))
        .err();
  };
  EXPECT_EQ(writeBack(), Errno::IO);
  EXPECT_EQ(c.read(1, theirs), "theirs");
  c.get(c.vfs(0).release(old));
  EXPECT_EQ(writeBack(), Errno::OK);
}

TEST(RemountHistories, U3AnUnreportedLossStillFailsTheNextFsync) {
  RemountHistory c;
  auto file = c.makeWritten("f", "mine");
  c.pass(100);
  c.isolate(c.clientName(0));
  ASSERT_EQ(c.write(1, c.open(1, "f"), "theirs"), Errno::OK);
  c.unisolate(c.clientName(0));
  c.pass(20'000);
  c.remount();
  EXPECT_EQ(c.get(c.vfs(0).fsync(file.attr.ino, false, file.opened.handle)), Errno::IO);
  EXPECT_EQ(c.get(c.vfs(0).fsync(file.attr.ino, false, file.opened.handle)), Errno::OK);
}

}  // namespace
}  // namespace dfs
