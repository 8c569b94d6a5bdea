// What programs on a restricted mount see when files move, servers fail or the machine is revoked (A14, A15, A19).

#include "tests/sim/restricted_history.h"

namespace dfs {
namespace {

TEST(RestrictedHistories, ADirectoryThatIsMovedOutLosesNoAcknowledgedWrite) {
  Restricted c(3);
  auto directory = c.mkdir(c.in, "d");
  c.restrict({.path = "/in"});
  EXPECT_EQ(c.vfs(1).root(), c.in);
  auto made = c.unsynced(directory, "unsynced");
  c.move(c.in, "d", c.out);
  c.killName(c.leader().value());
  EXPECT_EQ(c.get(c.vfs(1).fsync(made.attr.ino, false, made.opened.handle)), Errno::OK);
  EXPECT_EQ(c.contents(0, directory, "unsynced"), "unsynced");
  EXPECT_EQ(c.read(1, made.opened.handle), nameOf(Errno::STALE).cStr());
}

TEST(RestrictedHistories, AFileThatIsBeingWrittenLeavesWithItsDirectory) {
  Restricted c;
  auto directory = c.mkdir(c.in, "d");
  c.restrict({.path = "/in"});
  auto made = c.unsynced(directory, "log");
  c.move(c.in, "d", c.out);
  SetAttr chmod;
  chmod.mode = true;
  chmod.to.mode = 0666;
  EXPECT_EQ(c.get(c.vfs(1).setattr(made.attr.ino, chmod, nullptr, {})).err(), Errno::STALE);
  c.pass(1'000);
  EXPECT_EQ(c.write(1, made.opened.handle, "late"), Errno::STALE);
  EXPECT_EQ(c.contents(0, directory, "log"), "log");
}

TEST(RestrictedHistories, WritesAndFsyncWaitForALeader) {
  Restricted c;
  c.restrict({.path = "/in"});
  auto made = c.unsynced(c.in, "file");
  c.pass(2100);
  c.killNames();
  auto saved =
      c.writing(1, made.opened.handle, "later")
          .then([&](auto&&) { return c.vfs(1).fsync(made.attr.ino, false, made.opened.handle); })
          .eagerlyEvaluate(nullptr);
  c.pass(120'000);
  c.startNames();
  EXPECT_EQ(c.get(kj::mv(saved)), Errno::OK);
  EXPECT_EQ(c.contents(0, c.in, "file"), "later");
}

TEST(RestrictedHistories, AnEndedSessionsWritesAreCommittedOrKept) {
  Restricted c;
  c.restrict({.path = "/in", .fixedUser = true, .uid = 1000, .gid = 1000});
  auto alone = c.unsynced(c.in, "alone"), contested = c.unsynced(c.in, "contested");
  c.isolate(c.clientName(1));
  EXPECT_EQ(c.write(0, c.handle(0, contested.attr.ino, O_RDWR), "theirs"), Errno::OK);
  c.unisolate(c.clientName(1));
  c.pass(20'000);
  EXPECT_EQ(c.get(c.vfs(1).fsync(alone.attr.ino, false, alone.opened.handle)), Errno::OK);
  std::set<std::string> texts;
  auto listing = c.get(c.vfs(0).readdir(c.in, *c.get(c.vfs(0).opendir(c.in)), 2, 100, false));
  for (auto& entry : *listing) texts.insert(c.contents(0, c.in, entry.name));
  EXPECT_EQ(texts, (std::set<std::string>{"alone", "contested", "theirs"}));
}

TEST(RestrictedHistories, AnOpenFileOutlivesItsDirectory) {
  Restricted c;
  ASSERT_TRUE(c.get(c.vfs(0).past().keep(kRootInode, {0, 0}, {})).ok());
  c.restrict({.path = "/in"});
  auto directory = c.get(c.vfs(1).mkdir(c.in, "d", 0755, {}))->ino;
  auto named = c.unsynced(directory, "named"), unnamed = c.unsynced(directory, "");
  EXPECT_EQ(c.get(c.vfs(1).unlink(directory, "named", {})), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(1).rmdir(c.in, "d", {})), Errno::OK);
  c.vfs(1).forget(directory, 1);
  c.pass(10'000);
  auto full = c.raw(0);
  ASSERT_EQ(full->getattr(directory), Errno::STALE);
  ASSERT_EQ(full->getattr(named.attr.ino), Errno::OK);  // this recalls the lease
  EXPECT_EQ(c.read(1, named.opened.handle), "named");
  EXPECT_TRUE(c.get(c.vfs(1).link(unnamed.attr.ino, c.in, "linked", {})).ok());
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

TEST(RestrictedHistories, CallsFailWhileTheMachineIsRevoked) {
  Restricted c;
  auto file = c.put(c.in, "file", "text");
  c.restrict({.path = "/in"});
  auto full = c.raw(0);
  ASSERT_EQ(rawLock(*full, file), Errno::OK);
  FileLock lock;
  lock.kind = LockKind::WRITE;
  auto waiting =
      c.vfs(1).lock(c.handle(1, file), lock, true, kj::NEVER_DONE).eagerlyEvaluate(nullptr);
  c.pass(100);
  ASSERT_EQ(c.revoke(c.clientName(1)).getErr(), Errno::OK);
  EXPECT_EQ(c.get(kj::mv(waiting), 5000), Errno::ACCESS);
  EXPECT_EQ(c.contents(1, c.in, "file"), nameOf(Errno::ACCESS).cStr());

  VfsOptions options;
  options.nameservers = {c.leaderAddress()};
  auto process = c.machineOf(c.clientName(1)).process("/second");
  auto second = newVfs(process->env, options);
  auto failure = c.get(attempt(second->attach()), 5000);
  EXPECT_TRUE(isRevocation(KJ_ASSERT_NONNULL(failure).getDescription().cStr()));

  c.join(c.clientName(1), Role::CLIENT, {.path = "/in"});
  c.pass(10'000);
  EXPECT_EQ(c.contents(1, c.in, "file"), "text");
  c.unsynced(c.in, "unsaved");
  ASSERT_EQ(c.revoke(c.clientName(1)).getErr(), Errno::OK);
  EXPECT_TRUE(c.get(attempt(c.vfs(1).detach()), 5000) != nullptr);
}

}  // namespace
}  // namespace dfs
