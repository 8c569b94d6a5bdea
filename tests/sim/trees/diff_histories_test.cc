// The differences between snapshots, against a full comparison (E1, E2).

#include "fuse-client/paths/snapshot_diff.h"
#include "tests/sim/random_tree.h"

#include <set>

namespace dfs {
namespace {

const SimShape kDiffShape{
    .stores = 2, .clients = 1, .replicas = 2, .blockBytes = kRandomTreeBlockBytes};

std::vector<PathChange> pathChanges(TreeUser& user, const DiffScope& scope) {
  std::vector<PathChange> all;
  auto add = [&all](PathChange change) -> kj::Promise<void> {
    all.push_back(kj::mv(change));
    return kj::READY_NOW;
  };
  EXPECT_EQ(user.end(listPathChanges(user.host, scope, add)), Errno::OK);
  return all;
}

std::multiset<std::string> namesOnlyIn(const ScannedTree& one, const ScannedTree& other) {
  std::set<std::tuple<InodeId, std::string, InodeId>> others;
  for (auto& [path, entry] : other) others.emplace(entry.parent, entry.name, entry.ino);
  std::multiset<std::string> paths;
  for (auto& [path, entry] : one) {
    if (!others.contains({entry.parent, entry.name, entry.ino})) paths.insert(path);
  }
  return paths;
}

void expectAsFullComparison(const std::vector<PathChange>& changes, const ScannedTree& from,
                            const ScannedTree& to) {
  using Kind = PathChange::Kind;
  std::multiset<std::string> lost, gained, created;
  std::set<InodeId> removedInodes;
  std::map<std::string, PathChange> changed;
  for (auto& one : changes) {
    if (one.kind == Kind::CHANGED) {
      EXPECT_TRUE(changed.emplace(one.path, one).second) << one.path << " is listed twice";
    } else if (one.kind == Kind::REMOVED) {
      lost.insert(one.path);
      removedInodes.insert(one.attr.ino);
    } else {
      gained.insert(one.path);
    }
    if (one.kind == Kind::CREATED) created.insert(one.path);
    if (one.kind != Kind::RENAMED) continue;
    lost.insert(one.oldPath);
    EXPECT_EQ(from.at(one.oldPath).ino, to.at(one.path).ino) << one.path;
  }
  EXPECT_EQ(lost, namesOnlyIn(from, to));
  EXPECT_EQ(gained, namesOnlyIn(to, from));

  std::map<InodeId, const ScannedEntry*> before;
  for (auto& [path, entry] : from) before[entry.ino] = &entry;
  for (auto& [path, entry] : to) {
    auto listed = changed.extract(path);
    if (created.contains(path)) {
      EXPECT_FALSE(removedInodes.contains(entry.ino)) << path << " was renamed";
      EXPECT_TRUE(listed.empty()) << path;
      continue;
    }
    auto& old = *before.at(entry.ino);
    bool listsContents = listed && listed.mapped().contents;
    EXPECT_EQ(listed && listed.mapped().attributes, old.attributes != entry.attributes) << path;
    EXPECT_TRUE(listsContents || old.contents == entry.contents) << path;
    // The same bytes may have been written again.
    EXPECT_TRUE(!listsContents || old.attr.ctime != entry.attr.ctime) << path;
  }
  EXPECT_TRUE(changed.empty());
}

void compareRandomSnapshots(uint64_t seed) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  History c(kDiffShape, true, seed);
  TreeUser user(c, 0);
  auto top = user.mkdir("all/top");
  RandomChanges changes(user, seed, {top, top, user.mkdir("all/beside"), user.mkdir("away")});
  SimRandom random(seed);
  std::vector<SnapshotInfo> kept, others;
  for (int i = 0; i < 10; ++i) {
    changes.make(i == 0 ? 120 : random.between(1, 50));
    const char* directories[] = {"all/top", "all", "/", "away"};
    auto which = i < 2 ? 0 : random.below(std::size(directories));
    auto snapshot = user.snapshot(directories[which], "s" + std::to_string(i));
    (which == 3 || (i > 1 && random.chance(30)) ? others : kept).push_back(snapshot);
  }
  changes.make(20);
  for (int i = 0; i < 8; ++i) {
    if (!others.empty() && random.chance(60)) {  // its collection runs beside the comparison
      ASSERT_EQ(c.get(user.vfs.snapshots().remove(others.back().id, {})), Errno::OK);
      others.pop_back();
      c.pass(random.below(700));
    }
    auto &from = kept[random.below(kept.size())], &to = kept[random.below(kept.size())];
    Caller caller;
    if (i % 2 == 1) caller.uid = caller.gid = 1000;
    SCOPED_TRACE(from.name + " to " + to.name + " as " + std::to_string(caller.uid));
    auto listed = pathChanges(user, {top->ino, from.id, to.id, caller});
    expectAsFullComparison(listed, user.scan("all/top", from, caller),
                           user.scan("all/top", to, caller));
  }
}

TEST(DiffHistories, E1EqualsAFullComparisonForRootAndForAUser) {
  const char* seeds = getenv("DFS_SIM_SEEDS");
  for (uint64_t seed = 1; seed <= (seeds == nullptr ? 25 : std::stoul(seeds)) && !HasFailure();
       ++seed)
    compareRandomSnapshots(seed);
}

TEST(DiffHistories, E1PagesSurviveTheCollectionOfSnapshotsInBetween) {
  History c(kDiffShape);
  TreeUser user(c, 0);
  auto top = user.mkdir("top");
  constexpr size_t kRounds = 4, kLinksEach = 300;
  std::vector<SnapshotInfo> all;
  for (size_t i = 0; i < kRounds * kLinksEach; ++i) {
    if (i % kLinksEach == 0) all.push_back(user.snapshot("top", "s" + std::to_string(i)));
    ASSERT_TRUE(
        c.get(hold(user.host, user.vfs.symlink(top->ino, std::to_string(i), "t", {}))).ok());
  }
  DiffReader reader(user.vfs, {top->ino, all[0].id, user.snapshot("top", "last").id, {}},
                    DiffReader::Walks::BOTH);
  std::set<std::string> names;
  for (;;) {
    auto entry = *user.end(reader.next());
    if (!entry) break;
    if (entry->kind != DiffEntry::Kind::ADDED) continue;
    ASSERT_TRUE(names.insert(entry->to->name).second);
    if (names.size() % kLinksEach != 0 || all.size() == 1) continue;
    ASSERT_EQ(c.get(user.vfs.snapshots().remove(all.back().id, {})), Errno::OK);
    all.pop_back();
    c.pass(3000);
  }
  EXPECT_EQ(names.size(), kRounds * kLinksEach);
}

TEST(DiffHistories, E1CostsNothingForWhatIsUnchangedAndReportsPathsOfAnyLength) {
  History c(kDiffShape);
  TreeUser user(c, 0);
  auto top = user.mkdir("top"), deepest = top;
  std::string path, name(200, 'n');
  for (int i = 0; i < 50; ++i) {
    deepest = *c.get(hold(user.host, user.vfs.mkdir(deepest->ino, name, 0755, {})));
    path += name + "/";
  }
  auto link = [&](const HeldInode& in, const std::string& called) {
    ASSERT_TRUE(c.get(hold(user.host, user.vfs.symlink(in->ino, called, "t", {}))).ok());
  };
  for (int i = 0; i < 2000; ++i) link(top, std::to_string(i));
  auto before = user.snapshot("top", "before");
  link(deepest, "new");
  auto after = user.snapshot("top", "after");
  auto calls = c.nameCalls(0);
  auto changes = pathChanges(user, {top->ino, before.id, after.id, {}});
  EXPECT_LE(c.nameCalls(0) - calls, 6U);
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_EQ(changes[1].path, path + "new");
}

}  // namespace
}  // namespace dfs
