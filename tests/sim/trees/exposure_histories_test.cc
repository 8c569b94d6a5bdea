// Owner, ACL and mode are set by separate commands. Copies, moves, rollbacks and mirror updates must
// not admit anybody in between. Each test draws random permissions, and watches the name server's tree.

#include "common/posix/xattr.h"
#include "fuse-client/paths/history.h"
#include "fuse-client/paths/likeness.h"
#include "fuse-client/paths/move_by_copy.h"
#include "tests/sim/mirror_history.h"
#include "tests/sim/random_commands.h"
#include "tests/sim/seeds.h"
#include "tests/sim/tree_listing.h"
#include "tools/restore/restore.h"
#include "tools/restore/snapshot_restore.h"

namespace dfs {
namespace {

bool grantsAccess(const ListedInode& inode, uint32_t uid, uint32_t groupBits, uint32_t want) {
  auto found = inode.xattrs.find(std::string(kAccessAclName));
  auto acl = found == inode.xattrs.end() ? Acl() : *Acl::parse(dataOf(found->second));
  auto isMember = [groupBits](uint32_t gid) { return (groupBits >> gid & 1) != 0; };
  auto& attr = inode.attr;
  return uid == attr.uid || permits({attr.mode, attr.uid, attr.gid}, acl, uid, isMember, want);
}

bool grantsBeyond(const ListedInode& inode, const std::vector<ListedInode>& limits,
                  const std::vector<uint32_t>& wants) {
  for (uint32_t uid : {1, 2, 3}) {
    for (uint32_t groups = 0; groups < 8; ++groups) {
      for (auto want : wants) {
        auto grants = [&](auto& one) { return grantsAccess(one, uid, groups, want); };
        if (grants(inode) && std::ranges::none_of(limits, grants)) return true;
      }
    }
  }
  return false;
}

class ExposureWatch {
  // While it lives, no inode may grant what it grants neither before nor afterwards.
 public:
  explicit ExposureWatch(History& history) : c_(history) {
    for (auto& [path, inode] : listTree(queries())) before_[inode.attr.ino] = inode;
  }
  ~ExposureWatch() noexcept(false) {
    for (auto& [path, after] : listTree(queries())) {
      for (auto& [text, between] : seen_[after.attr.ino])
        EXPECT_FALSE(exposes(between, after)) << path << " was " << text << ", is " << after.text();
    }
  }

  void guard(const std::string& path, const ListedInode& directory) { guarded_[path] = directory; }
  // While that path exists, its directory may be listed or entered only by those whom this admits.

 private:
  Queries& queries() { return c_.member(0)->queries(); }

  Task<void> sample() {
    for (uint64_t applied = 0;;) {
      co_await c_.world.time.timer.afterDelay(200 * kj::MICROSECONDS);
      auto index = queries().store().applied().index;
      if (std::exchange(applied, index) == index) continue;
      auto tree = listTree(queries());
      for (auto& [path, inode] : tree) seen_[inode.attr.ino][inode.text()] = inode;
      for (auto& [path, limit] : guarded_) {
        if (!tree.contains(path)) continue;
        auto& parent = tree.at(path.substr(0, path.rfind('/')));
        EXPECT_FALSE(grantsBeyond(parent, {limit}, {1, 4})) << path << " lay in " << parent.text();
      }
    }
  }

  bool exposes(const ListedInode& between, const ListedInode& after) const {
    auto found = before_.find(after.attr.ino);
    const auto& before = found == before_.end() ? after : found->second;
    return grantsBeyond(between, {before, after}, {1, 2, 4});
  }

  History& c_;
  TreeListing guarded_;
  std::map<InodeId, ListedInode> before_;
  std::map<InodeId, std::map<std::string, ListedInode>> seen_;
  kj::Promise<void> sampling_ = sample();
};

struct GuardedTree {
  // "source", with two directories, a file and a FIFO in it.
  GuardedTree(TreeUser& root, uint64_t seed) : user(root), random(seed) {
    user.mkdir("source/a/b");
    KJ_REQUIRE(user.write("source/a/file", 0, "secret") == Errno::OK);
    auto parent = user.find("source/a");
    KJ_REQUIRE(c.get(user.vfs.mknod(parent->ino, "fifo", schema::Kind::FIFO, 0600, 0, {})).ok());
    drawAll();
  }

  void draw(const std::string& path) {
    auto inode = user.find(path);
    SetAttr set{.mode = true, .uid = random.chance(40), .gid = random.chance(40)};
    set.to.mode = 0700 | static_cast<uint32_t>(random.below(0100));
    set.to.uid = randomOwnerId(random);
    set.to.gid = randomOwnerId(random);
    KJ_REQUIRE(c.get(user.vfs.setattr(inode->ino, set, nullptr, {})).ok());
    for (auto name : {kAccessAclName, kDefaultAclName}) {
      if (random.chance(25) || (name == kDefaultAclName && !inode.isDirectory())) continue;
      auto acl = kj::heapArray(dataOf(randomAcl(random)));
      KJ_REQUIRE(c.get(user.vfs.setxattr(inode->ino, std::string(name), kj::mv(acl),
                                         Vfs::Replace::EITHER, {})) == Errno::OK);
    }
  }
  void drawAll() {
    for (std::string path : {"", "/a", "/a/b", "/a/file", "/a/fifo"}) draw("source" + path);
    KJ_REQUIRE(c.done(60'000, user.vfs.syncAll()));
  }

  ListedInode drawFor(uint32_t owner, const char* path) {
    draw(path);
    set(path, {.uid = true, .to = {.uid = owner}});
    return permissions(path).at("");
  }
  void set(const char* path, const SetAttr& change) {
    KJ_REQUIRE(c.get(user.vfs.setattr(user.find(path)->ino, change, nullptr, {})).ok());
  }

  Spot spot(const char* path) { return *user.end(user.tree.locate(path, LastLink::KEEP)); }
  TreeListing permissions(const char* path) {
    auto top = user.find(path);
    auto listing = listTree(c.member(0)->queries(), top->ino);
    for (auto& [name, inode] : listing) inode.attr.mtimeSet = false;
    return listing;
  }

  TreeUser& user;
  History& c = user.c;
  SimRandom random;
  TreeObserver nobody;
};

void forEachGuardedTree(const std::function<void(GuardedTree&)>& test) {
  quietLog();
  for (uint64_t seed = 1; seed <= fromEnvironment("DFS_SIM_SEEDS", 20); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    History c({.stores = 1, .clients = 1, .replicas = 1});
    TreeUser user(c, 0);
    GuardedTree tree(user, seed);
    user.mkdir("target");
    tree.draw("target");
    test(tree);
  }
}

TEST(ExposureHistories, APreservingCopy) {
  forEachGuardedTree([](GuardedTree& t) {
    ExposureWatch watch(t.c);
    auto copying = copyTree(t.user.tree, t.user.find("source"), t.spot("target/new"),
                            {.preserve = true}, t.nobody);
    ASSERT_EQ(t.user.end(kj::mv(copying)), Errno::OK);
    EXPECT_EQ(firstDifference(t.permissions("target/new"), t.permissions("source")), "");
  });
}

TEST(ExposureHistories, AMoveByCopyWhoseDirectoriesGetOtherPermissionsMeanwhile) {
  forEachGuardedTree([](GuardedTree& t) {
    ExposureWatch watch(t.c);
    MoveByCopy move(t.user.tree, t.spot("source"), t.spot("target/new"), t.nobody);
    ASSERT_EQ(t.user.end(move.copy()), Errno::OK);
    for (const auto* path : {"source", "source/a/b"}) t.draw(path);
    auto expected = t.permissions("source");
    ASSERT_EQ(t.user.end(move.finish(false)), Errno::OK);
    EXPECT_EQ(firstDifference(t.permissions("target/new"), expected), "");
  });
}

TEST(ExposureHistories, ARollbackAndAClone) {
  forEachGuardedTree([](GuardedTree& t) {
    auto expected = t.permissions("source");
    auto snapshot = t.user.snapshot("source", "s");
    auto from = *t.c.get(hold(t.user.host, t.user.vfs.snapshots().enter(snapshot)));
    t.drawAll();
    for (const auto* path : {"source", "target/new"}) {
      ExposureWatch watch(t.c);
      ASSERT_EQ(t.user.end(restoreSnapshot(t.user.tree, from, t.spot(path), t.nobody)), Errno::OK);
      EXPECT_EQ(firstDifference(t.permissions(path), expected), "");
    }
  });
}

TEST(ExposureHistories, TheOlderAndNewerFilesOfADirectoryInARollback) {
  forEachGuardedTree([](GuardedTree& t) {
    auto then = t.drawFor(randomOwnerId(t.random), "source/a");
    auto snapshot = t.user.snapshot("source", "s");
    auto from = *t.c.get(hold(t.user.host, t.user.vfs.snapshots().enter(snapshot)));
    ASSERT_EQ(t.c.get(t.user.tree.remove(t.spot("source/a/file"))), Errno::OK);
    auto now = t.drawFor(randomOwnerId(t.random), "source/a");
    ASSERT_EQ(t.user.write("source/a/newer", 0, "secret"), Errno::OK);
    ExposureWatch watch(t.c);
    watch.guard("/source/a/file", then);
    watch.guard("/source/a/newer", now);
    ASSERT_EQ(t.user.end(restoreSnapshot(t.user.tree, from, t.spot("source"), t.nobody)),
              Errno::OK);
    EXPECT_EQ(t.permissions("source/a").at("").text(), then.text());
  });
}

TEST(ExposureHistories, ARestoreIntoADirectoryThatHasReplacedTheOldOne) {
  std::set<Errno> outcomes;
  forEachGuardedTree([&outcomes](GuardedTree& t) {
    ASSERT_TRUE(t.c.get(t.user.vfs.past().keep(kRootInode, {1, 0}, {})).ok());
    auto then = t.drawFor(0, "source/a");
    t.user.snapshot("source", "s");
    ASSERT_EQ(t.user.end(removeTree(t.user.tree, t.spot("source/a"), t.nobody)), Errno::OK);
    auto made = t.user.mkdir("source/a");
    auto old = t.user.find("source/.snap/s/a");
    ASSERT_EQ(t.user.end(preserve(t.user.tree, *old, *made)), Errno::OK);
    bool differs = t.random.chance(70);
    if (differs) t.drawFor(0, "source/a");
    SetAttr sameMode{.mode = t.random.chance(70), .to = *old};
    ASSERT_TRUE(t.c.get(t.user.vfs.setattr(made->ino, sameMode, nullptr, {})).ok());
    // A stricter one may be refused too: history shows the old mode narrowed by the new one (P5).
    if (differs && !grantsBeyond(t.permissions("source/a").at(""), {then}, {1, 4})) return;
    auto restoring = t.random.chance(50) ? restore(t.user.tree, "source/a", {.at = "s"}, t.nobody)
                                         : restore(t.user.tree, "source/a/file", {}, t.nobody);
    auto err = t.user.end(kj::mv(restoring));
    EXPECT_EQ(err, differs ? Errno::PERM : Errno::OK);
    EXPECT_EQ(t.spot("source/a/file").inode.has_value(), !differs);
    outcomes.insert(err);
  });
  EXPECT_EQ(outcomes.size(), 2U);
}

TEST(ExposureHistories, ARestoreIntoTheDirectoryOfAUserWhomTheOldAclDenied) {
  using namespace std::string_literals;
  const auto allButUser2 =
      "\2\0\0\0"
      "\1\0\7\0\377\377\377\377"
      "\2\0\0\0\2\0\0\0"
      "\4\0\5\0\377\377\377\377"
      "\20\0\5\0\377\377\377\377"
      "\40\0\5\0\377\377\377\377"s;
  quietLog();
  History c({.stores = 1, .clients = 1, .replicas = 1});
  TreeUser root(c, 0);
  GuardedTree t(root, 1);
  ASSERT_TRUE(c.get(root.vfs.past().keep(kRootInode, {1, 0}, {})).ok());
  auto makeShared = [&]() {
    return c.get(root.vfs.setxattr(root.mkdir("shared")->ino, std::string(kAccessAclName),
                                   kj::heapArray(dataOf(allButUser2)), Vfs::Replace::EITHER, {}));
  };
  ASSERT_EQ(makeShared(), Errno::OK);
  ASSERT_EQ(root.write("shared/file", 0, "secret"), Errno::OK);
  ASSERT_EQ(root.end(removeTree(root.tree, t.spot("shared"), t.nobody)), Errno::OK);
  ASSERT_EQ(makeShared(), Errno::OK);
  for (uint32_t owner : {2, 3}) {
    t.set("shared", {.uid = true, .to = {.uid = owner}});
    EXPECT_EQ(root.end(restore(root.tree, "shared/file", {}, t.nobody)),
              owner == 2 ? Errno::PERM : Errno::OK);
    EXPECT_EQ(t.spot("shared/file").inode.has_value(), owner != 2);
  }
}

TEST(ExposureHistories, ARollbackPassesAnUnchangedDirectoryThatItsOwnerHasOpened) {
  quietLog();
  History c({.stores = 1, .clients = 1, .replicas = 1});
  TreeUser root(c, 0);
  GuardedTree t(root, 1);
  root.mkdir("home/team");
  ASSERT_EQ(root.write("home/team/file", 0, "secret"), Errno::OK);
  t.set("home", {.uid = true, .to = {.uid = 1}});
  t.set("home/team", {.mode = true, .to = {.mode = 0770}});
  auto from = *c.get(hold(root.host, root.vfs.snapshots().enter(root.snapshot("home", "s"))));
  t.set("home/team", {.mode = true, .to = {.mode = 0775}});
  Caller member;
  member.uid = 1;
  Tree tree(root.host, member);
  EXPECT_EQ(root.end(restoreSnapshot(tree, from, t.spot("home"), t.nobody)), Errno::OK);
  ASSERT_EQ(c.get(root.tree.remove(t.spot("home/team/file"))), Errno::OK);
  EXPECT_EQ(root.end(restoreSnapshot(tree, from, t.spot("home"), t.nobody)), Errno::PERM);
  EXPECT_FALSE(t.spot("home/team/file").inode);
}

TEST(ExposureHistories, MirrorUpdates) {
  quietLog();
  MirrorHistory c;
  GuardedTree t(*c.user, 1);
  for (uint64_t round = 1; round <= fromEnvironment("DFS_SIM_SEEDS", 20); ++round) {
    SCOPED_TRACE("round " + std::to_string(round));
    t.drawAll();
    ExposureWatch watch(c);
    ASSERT_EQ(c.sync(), "");
    EXPECT_EQ(firstDifference(t.permissions("copy"), t.permissions("source")), "");
  }
}

}  // namespace
}  // namespace dfs
