// Rollbacks beside schedules, faults and other users (F7 to F10).

#include "fuse-client/paths/snapshot_use.h"
#include "tests/sim/group_history.h"
#include "tools/restore/snapshot_restore.h"

namespace dfs {
namespace {

struct RollbackUser {
  explicit RollbackUser(History& history) : c(history) {}

  template <typename T> T end(Task<T> task) { return c.get<T>(kj::mv(task)); }
  Spot spot(const char* path) { return *end(tree.locate(path, LastLink::KEEP)); }
  HeldInode enter(const SnapshotInfo& snapshot) {
    return *c.get(hold(host, c.vfs(0).snapshots().enter(snapshot)));
  }

  History& c;
  TreeHost host{c.client(0).process->env, c.vfs(0)};
  Tree tree{host, {}};
  TreeObserver nobody;
};

std::vector<SnapshotInfo> snapshotsOfRoot(History& c) {
  return *c.get(c.vfs(1).snapshots().visibleIn(kRootInode));
}

SnapshotInfo firstScheduledSnapshot(History& c) {
  EXPECT_EQ(c.get(c.vfs(1).snapshots().schedule(kRootInode, {5, 2}, {})), Errno::OK);
  c.pass(1000);
  return snapshotsOfRoot(c).at(0);
}

TEST(RollbackHistories, F7ASnapshotInUseOutlastsItsScheduleAndAFailover) {
  GroupHistory c;
  RollbackUser user(c);
  auto oldest = firstScheduledSnapshot(c);
  SnapshotUse use(user.tree);
  ASSERT_EQ(user.end(use.begin(user.enter(oldest))), Errno::OK);
  c.killName(c.leading());
  EXPECT_EQ(c.get(c.vfs(1).snapshots().remove(oldest.id, {})), Errno::BUSY);
  c.pass(70'000);
  EXPECT_EQ(snapshotsOfRoot(c).size(), 3U) << "the others age out";
  EXPECT_TRUE(snapshotsOfRoot(c).at(0).inUse);
  ASSERT_TRUE(c.done(10'000, use.end()));
  c.pass(6000);
  EXPECT_EQ(snapshotsOfRoot(c).size(), 2U);
}

TEST(RollbackHistories, F7APinLastsWhileItsClientIsConnectedAndAHoldUntilItsRelease) {
  for (bool failover : {false, true}) {
    GroupHistory c;
    auto oldest = firstScheduledSnapshot(c);
    auto pin = c.vfs(0).snapshots().newPin(c.get(c.vfs(0).snapshots().enter(oldest))->ino, {});
    ASSERT_TRUE(c.get(pin->acquire()).ok());
    c.pass(50'000);
    ASSERT_EQ(c.get(c.vfs(1).snapshots().setHold(oldest.id, true, {})), Errno::OK);
    pin = nullptr;
    c.killClient(0);
    if (failover) c.killName(c.leading());
    c.pass(65'000);
    EXPECT_TRUE(snapshotsOfRoot(c).at(0).onHold);
    ASSERT_EQ(c.get(c.vfs(1).snapshots().setHold(oldest.id, false, {})), Errno::OK);
    c.pass(6000);
    EXPECT_NE(snapshotsOfRoot(c).at(0).id, oldest.id);
  }
}

TEST(RollbackHistories, F9ARenamedFileHasANameWheneverARollbackIsInterrupted) {
  History c;
  RollbackUser user(c);
  c.save(1, "f");
  auto from = user.enter(*c.get(c.vfs(0).snapshots().create(kRootInode, "s", {})));
  uint32_t rounds = 0;
  for (bool ended = false; !ended; ++rounds) {
    if (user.spot("f").inode) {
      ASSERT_EQ(c.get(user.tree.move(user.spot("f"), user.spot("g"), true)), Errno::OK);
    }
    kj::Promise<Errno> work = restoreSnapshot(user.tree, from, user.spot("/"), user.nobody);
    auto late = user.host.env().clock.sleep(rounds);
    ended = c.get(work.exclusiveJoin(late.then([]() { return Errno::INTR; }))) != Errno::INTR;
    c.pass(200);
    ASSERT_TRUE(user.spot("f").inode || user.spot("g").inode) << rounds;
    ASSERT_FALSE(snapshotsOfRoot(c).at(0).inUse) << rounds;
  }
  EXPECT_GT(rounds, 5U);
  EXPECT_FALSE(user.spot("g").inode);
}

TEST(RollbackHistories, F10ADirectoryThatIsSwappedInAtAnyMomentIsLeftAlone) {
  History c;
  RollbackUser user(c);
  auto& other = c.vfs(1);
  Caller ann{.uid = 1001}, bob{.uid = 1002};
  auto team = c.get(other.mkdir(kRootInode, "team", 0777, {}))->ino;
  auto hers = c.get(other.mkdir(team, "hers", 0755, ann))->ino;
  auto his = c.get(other.mkdir(team, "his", 0700, bob))->ino;
  ASSERT_TRUE(c.get(other.symlink(hers, "a", "target", ann)).ok());
  ASSERT_TRUE(c.get(other.symlink(his, "b", "target", bob)).ok());
  auto from = user.enter(*c.get(other.snapshots().create(hers, "s", {})));
  auto changed = c.get(other.getattr(his))->mtime;
  auto swap = [&]() {
    return c.get(other.rename(team, "hers", team, "his", RENAME_EXCHANGE, ann));
  };
  for (uint32_t ms = 0; ms < 40; ++ms) {
    ASSERT_EQ(c.get(other.rename(hers, "a", hers, "b", 0, ann)), Errno::OK);
    auto work = restoreSnapshot(user.tree, from, user.spot("team/hers"), user.nobody);
    c.pass(ms);
    ASSERT_EQ(swap(), Errno::OK);
    ASSERT_EQ(user.end(kj::mv(work)), Errno::OK);
    ASSERT_EQ(user.end(restoreSnapshot(user.tree, from, user.spot("team/hers"), user.nobody)),
              kRedirected);
    ASSERT_EQ(swap(), Errno::OK);
    auto now = *c.get(other.getattr(his));
    ASSERT_TRUE(now.uid == bob.uid && now.mtime == changed) << ms;
  }
}

}  // namespace
}  // namespace dfs
