// Snapshots beside running writers, faults and restricted clients (F).

#include "tests/sim/group_history.h"
#include "tests/sim/restricted_history.h"
#include "tests/sim/tree_digest.h"

namespace dfs {
namespace {

std::string readInSnapshot(History& c, uint32_t i, InodeId directory, const std::string& snapshot,
                           const std::string& name, const Caller& caller = {}) {
  auto found = c.get(c.vfs(i).past().directoryAt(directory, snapshot));
  if (found.ok()) found = c.get(c.vfs(i).lookup(found->ino, name));
  if (!found.ok()) return nameOf(found.err()).cStr();
  auto opened = c.get(c.vfs(i).open(found->ino, O_RDONLY, caller));
  return opened.ok() ? c.read(i, opened->handle) : nameOf(opened.err()).cStr();
}

Task<void> countInTurns(History& c, FileHandle first, FileHandle second, const bool& stops) {
  // In place and unsynced, on two clients: at any instant the first file is ahead by 0 or 1.
  for (int count = 1;; ++count) {
    if (stops) co_return;
    auto one = co_await c.writing(0, first, std::to_string(count));
    auto other = co_await c.writing(1, second, std::to_string(count));
    EXPECT_TRUE(one.ok() && other.ok());
    co_await c.world.time.timer.afterDelay(5 * kj::MILLISECONDS);
  }
}

TEST(SnapshotHistories, F3IsOneInstantOnAllClientsAlsoAcrossAFailover) {
  GroupHistory c;
  bool stops = false;
  kj::Promise<void> counting =
      countInTurns(c, c.make(0, "a").opened.handle, c.make(1, "b").opened.handle, stops);
  std::vector<std::pair<SnapshotInfo, std::string>> taken;
  for (uint32_t round = 0; round < 12; ++round) {
    c.pass(100);
    auto name = "s" + std::to_string(round);
    auto creating = c.vfs(2).snapshots().create(kRootInode, name, {});
    c.pass(round * round);
    if (round % 2 == 1) c.killName(c.leading());
    auto made = *c.get(kj::mv(creating));
    auto ahead = std::stoi(readInSnapshot(c, 2, kRootInode, name, "a")) -
                 std::stoi(readInSnapshot(c, 2, kRootInode, name, "b"));
    EXPECT_TRUE(ahead == 0 || ahead == 1) << ahead;
    taken.emplace_back(made, *c.get<Outcome<std::string>>(digestOfSnapshot(c.vfs(2), made)));
    c.startNames();
    c.expectWhole();
  }
  stops = true;
  ASSERT_TRUE(c.done(10'000, kj::mv(counting)));
  c.restartAfterPowerCut();
  for (auto& [made, digest] : taken)
    EXPECT_EQ(*c.get<Outcome<std::string>>(digestOfSnapshot(c.vfs(0), made)), digest);
  EXPECT_NE(taken.front().second, taken.back().second);
}

TEST(SnapshotHistories, F3CoversLeasedFilesThatAreMovedInMeanwhile) {
  GroupHistory c(1);
  auto tree = c.get(c.vfs(0).mkdir(kRootInode, "tree", 0777, {}))->ino;
  std::vector<FileHandle> handles;
  for (int i = 0; i < 60; ++i) {
    auto made = c.makeWritten(std::to_string(i).c_str(), "old");
    c.get(c.vfs(0).fsync(made.attr.ino, false));
    handles.push_back(made.opened.handle);
  }
  auto moveAll = [](Vfs& vfs, InodeId to, size_t count) -> Task<void> {
    for (size_t i = 0; i < count; ++i)
      co_await vfs.rename(kRootInode, std::to_string(i), to, std::to_string(i), 0, {});
  };
  kj::Promise<void> moving = moveAll(c.vfs(0), tree, handles.size());
  c.pass(10);
  auto made = *c.get(c.vfs(1).snapshots().create(tree, "s", {}));
  ASSERT_TRUE(c.done(60'000, kj::mv(moving)));
  EXPECT_GT(made.size.inodes, 0U);
  for (auto handle : handles) c.write(0, handle, "new");
  c.get(c.vfs(0).fsync(kRootInode, false));
  for (size_t i = 0; i < made.size.inodes; ++i)
    EXPECT_EQ(readInSnapshot(c, 1, tree, "s", std::to_string(i)), "old");
}

TEST(SnapshotHistories, F3WhatAnEvictedWriterLeftOutlivesAPowerCut) {
  History c;
  auto made = c.makeWritten("f", "synced");
  c.get(c.vfs(0).fsync(made.attr.ino, false));
  c.write(0, made.opened.handle, "latest");
  c.pass(100);
  c.killClient(0);
  ASSERT_TRUE(c.get(c.vfs(1).snapshots().create(kRootInode, "s", {})).ok());
  auto seen = readInSnapshot(c, 1, kRootInode, "s", "f");
  c.restartAfterPowerCut();
  EXPECT_EQ(readInSnapshot(c, 1, kRootInode, "s", "f"), seen);
}

TEST(SnapshotHistories, F3GivesUpWhileAWriterCanNeitherCommitNorReplay) {
  History c({.replicas = 2, .recoversWork = false});
  auto made = c.makeWritten("f", "unsynced");
  for (uint32_t i = 0; i < c.stores(); ++i) c.killStore(i);
  EXPECT_EQ(c.get(c.vfs(1).snapshots().create(kRootInode, "s", {})).err(), Errno::BUSY);
  c.startAll();
  EXPECT_FALSE(c.lossTold(made));
  c.save(1, "next");
}

TEST(SnapshotHistories, AScheduleKeepsItsNewestAcrossAFailover) {
  GroupHistory c;
  auto& snapshots = c.vfs(0).snapshots();
  ASSERT_TRUE(c.get(snapshots.create(kRootInode, "by hand", {})).ok());
  ASSERT_EQ(c.get(snapshots.schedule(kRootInode, {5, 3}, {})), Errno::OK);
  c.pass(10'000);
  c.killName(c.leading());
  c.pass(20'000);
  auto all = *c.get(snapshots.visibleIn(kRootInode));
  ASSERT_EQ(all.size(), 4U);
  EXPECT_EQ(all[0].name, "by hand");
  EXPECT_GE(all[3].id, 7U);
  EXPECT_EQ(all[3].created.sec - all[1].created.sec, 10);
}

TEST(SnapshotHistories, F6ALaterChmodProtectsTheContents) {
  Restricted c;
  ASSERT_TRUE(c.get(c.vfs(0).snapshots().create(kRootInode, "s", {})).ok());
  Caller user{5, 5, {}};
  EXPECT_EQ(readInSnapshot(c, 1, c.out, "s", "secret", user), "secret");
  ASSERT_TRUE(
      c.get(c.vfs(0).setattr(c.secret, {.mode = true, .to = {.mode = 0600}}, nullptr, {})).ok());
  EXPECT_EQ(readInSnapshot(c, 1, c.out, "s", "secret", user), nameOf(Errno::ACCESS).cStr());
}

TEST(SnapshotHistories, F6AFixedUserCannotSkipTheCheckOfTheSuccessor) {
  Restricted c;
  auto block = c.raw(0)->firstBlock(c.put(c.in, "f", "old"));
  ASSERT_TRUE(c.get(c.vfs(0).snapshots().create(kRootInode, "s", {})).ok());
  c.remove(c.in, "f");
  ASSERT_TRUE(c.get(c.vfs(0).past().purge({kRootInode, "", {}})).ok());
  c.pass(40'000);
  c.restrict({.path = "/in", .fixedUser = true, .uid = 5, .gid = 5});
  EXPECT_TRUE(c.get(c.vfs(1).snapshots().visibleIn(c.in))->at(0).size.isZero());
  auto before = c.raw(1), after = c.raw(1);
  EXPECT_EQ(before->read(block, 3, before->id), "old");
  c.put(c.in, "f", "new", 0600);
  EXPECT_EQ(after->read(block, 3, after->id), kNoBlockText);
}

TEST(SnapshotHistories, F6APrivateSuccessorProtectsTheExtendedAttributes) {
  Restricted c;
  auto file = c.put(c.in, "f", "old");
  auto value = kj::heapArray<kj::byte>(asBytes("value"));
  ASSERT_EQ(c.get(c.vfs(0).setxattr(file, "user.a", kj::mv(value), Vfs::Replace::CREATE, {})),
            Errno::OK);
  ASSERT_TRUE(c.get(c.vfs(0).snapshots().create(kRootInode, "s", {})).ok());
  c.remove(c.in, "f");
  c.restrict({.path = "/in", .fixedUser = true, .uid = 5, .gid = 5});
  auto directory = c.get(c.vfs(1).past().directoryAt(c.in, "s"))->ino;
  auto old = c.get(c.vfs(1).lookup(directory, "f"))->ino;
  EXPECT_EQ(asString(*c.get(c.vfs(1).getxattr(old, "user.a"))), "value");
  c.put(c.in, "f", "new", 0600);
  EXPECT_EQ(c.get(c.vfs(1).getxattr(old, "user.a")).err(), Errno::NO_DATA);
}

TEST(SnapshotHistories, AScheduleGoesOnAtTheLimitOfItsDirectory) {
  History c;
  auto& snapshots = c.vfs(0).snapshots();
  for (uint32_t i = 1; i < kSnapshotsPerDirectoryMax; ++i)
    ASSERT_TRUE(c.get(snapshots.create(kRootInode, "s" + std::to_string(i), {})).ok());
  ASSERT_EQ(c.get(snapshots.schedule(kRootInode, {1, 1}, {})), Errno::OK);
  c.pass(5'000);
  EXPECT_EQ(c.get(snapshots.create(kRootInode, "more", {})).err(), Errno::OVERFLOW);
  EXPECT_GT(c.get(snapshots.visibleIn(kRootInode))->back().id, kSnapshotsPerDirectoryMax);
}

TEST(SnapshotHistories, F6ARestrictedClientReadsItsPartAndWritesNone) {
  Restricted c;
  auto file = c.put(c.in, "f", "old");
  auto secretBlock = c.raw(0)->firstBlock(c.secret), block = c.raw(0)->firstBlock(file);
  auto made = *c.get(c.vfs(0).snapshots().create(kRootInode, "s", {}));
  c.remove(c.out, "secret");
  c.move(kRootInode, "out", c.in);
  ASSERT_TRUE(c.get(c.vfs(0).past().purge({kRootInode, "", {}})).ok());
  c.pass(40'000);
  c.restrict({.path = "/in"});
  auto raw = c.raw(1);
  EXPECT_EQ(readInSnapshot(c, 1, c.out, "s", "secret"), nameOf(Errno::NO_ENT).cStr());
  EXPECT_EQ(c.get(c.vfs(1).snapshots().enter(made)).err(), Errno::NO_ENT);
  EXPECT_EQ(c.get(c.vfs(1).snapshots().remove(made.id, {})), Errno::PERM);
  EXPECT_EQ(raw->read(secretBlock, 6, raw->id), kNoBlockText);
  ASSERT_EQ(raw->acquire(file), Errno::OK);
  EXPECT_NE(raw->write(block, raw->id), Errno::OK);
  raw->ask(raw->server.endRequest());
  ASSERT_EQ(c.write(1, c.handle(1, file, O_RDWR), "new"), Errno::OK);
  c.pass(20'000);
  EXPECT_EQ(readInSnapshot(c, 1, c.in, "s", "f"), "old");
}

}  // namespace
}  // namespace dfs
