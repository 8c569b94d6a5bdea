// Totals, quotas and snapshots in the state machine.

#include "nameserver/meta/block_uses.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/quotas/quota.h"
#include "nameserver/meta/snapshots/snapshot_queries.h"
#include "tests/sim/world/world.h"
#include "tests/support/nameserver/test_world.h"

namespace dfs {
namespace {

struct TreeWorld : TestWorld {
  explicit TreeWorld(bool raised = true) : TestWorld(raised ? kNameStoreFormat : kUnraised) {
    storage();
    nextBlock = allot(100, 0, 7, 100'000).firsts.at(0);
  }
  void writeBlocks(uint64_t ino, uint64_t first, uint64_t count) {
    std::vector<RowInfo> rows;
    for (auto i = first; i < first + count; ++i)
      rows.push_back({i, BlockId(nextBlock++), kB, false});
    publish(ino, (first + count) * kB, rows);
  }
  uint64_t file(uint64_t parent, const std::string& name, uint64_t blocks) {
    auto ino = create(parent, name).ino;
    writeBlocks(ino, 0, blocks);
    return ino;
  }
  Usage used(uint64_t directory) {
    auto store = q.store();
    return meta::totalsOf(store, InodeId(directory)).usage;
  }
  void limit(uint64_t directory, Usage to) {
    run([&](auto d) {
      d.initSetQuota().setDirectory(directory);
      toWire(to, d.getSetQuota().initLimit());
    });
  }
  Result snapshot(uint64_t directory, const std::string& name, uint64_t token = 1) {
    return run([&](auto d) {
      auto change = d.initChangeSnapshots();
      change.setDirectory(directory);
      change.setAdmin(uid == 0);
      change.initCreate().setName(bytesOf(name));
      change.getCreate().setToken(token);
    });
  }
  Errno removeSnapshot(uint64_t id) {
    auto fill = [&](auto d) {
      d.initChangeSnapshots().setRemove(id);
      d.getChangeSnapshots().setAdmin(uid == 0);
    };
    return run(fill).err;
  }
  bool collect() {
    run([](auto d) { d.setCollectSnapshots(); });
    auto store = q.store();
    return meta::uncollectedSnapshot(store) != 0;
  }
  size_t snapshotRecords(meta::SnapshotKey section) {
    return q.store().count(meta::Table::SNAPSHOT, meta::key(section), SIZE_MAX);
  }

  std::string line(const InodeAttr& a, const std::vector<RowInfo>& rows) {
    std::string text =
        kj::str(a.ino, " ", a.mode, " ", a.nlink, " ", a.size, " ", a.xattrs, " ", a.ctime.nsec)
            .cStr();
    for (auto& row : rows) {
      text += kj::str(" ", row.index, ":", row.block, "+", row.end).cStr();
      if (!q.isNamed(row.block)) text += " freed";
      seenBlocks.insert(row.block);
    }
    return text;
  }
  std::string present(InodeId ino) {
    auto text = line(attr(ino.value), *q.rows(ino, 0, UINT64_MAX, kRowsPerAnswerMax));
    if (attr(ino.value).xattrs) text += xattrOf(ino.value, "user.a");
    if (auto entries = q.readdir(ino, 0, 1000); entries.ok()) {
      for (auto& entry : *entries) text += " " + entry.name + "(" + present(entry.ino) + ")";
    }
    return text;
  }
  std::string frozen(uint64_t id, InodeId directory, const std::string& name = "") {
    auto snapshots = q.snapshots({});
    auto a = snapshots.lookup(id, directory, bytesOf(name))->attr;
    auto text = line(a, snapshots.rows(id, a.ino, 0, UINT64_MAX));
    for (auto& one : snapshots.xattrs(id, a.ino)) text += one.value;
    if (auto listing = snapshots.readdir(id, a.ino, 0, 1000); listing.ok()) {
      for (auto& entry : listing->entries)
        text += " " + entry.name + "(" + frozen(id, a.ino, entry.name) + ")";
    }
    return text;
  }

  uint64_t nextBlock;
  std::set<BlockId> seenBlocks;
};

struct RandomTree : TreeWorld {
  RandomTree(uint64_t seed, bool raised) : TreeWorld(raised), random(seed) {
    watch = false;
    if (seed % 2 != 0) return;
    run([](auto d) {
      d.initSetKeeping().setDirectory(kRoot);
      d.getSetKeeping().setDays(1);
    });
  }
  std::string name() { return {static_cast<char>('a' + random.below(4))}; }
  uint64_t pick(schema::Kind kind) {
    for (uint64_t directory = kRoot;;) {
      auto next = q.lookup(InodeId(directory), bytesOf(name()));
      if (next.ok() && next->kind == kind && kind == schema::Kind::FILE) return next->ino.value;
      if (!next.ok() || next->kind != schema::Kind::DIRECTORY || random.chance(15))
        return directory;
      directory = next->ino.value;
    }
  }
  void change() {
    auto here = pick(schema::Kind::DIRECTORY), there = pick(schema::Kind::DIRECTORY);
    auto one = pick(schema::Kind::FILE), other = pick(schema::Kind::FILE);
    auto a = name(), b = name();
    std::function<void()> changes[] = {
        [&] { file(here, a, 2); },
        [&] { mkdir(here, a); },
        [&] { link(one, here, a); },
        [&] { reap(unlink(here, a, random.chance(50)).ino); },
        [&] { reap(rename(here, a, there, b).ino); },
        [&] { rename(here, a, there, b, false, true); },
        [&] { writeBlocks(one, random.below(4), 1); },
        [&] { truncate(one, random.below(4) * 3000); },
        [&] { punch(one, 1, 2); },
        [&] { clone(one, 0, 2, other, 0, 2 * kB); },
        [&] { chmod(one, random.below(0777)); },
        [&] { xattr(one, "user.a", a, random.chance(70) ? Xattr::SET : Xattr::REMOVE); },
        [&] { run([](auto d) { d.initExpire().setBytes(1); }); }};
    changes[random.below(std::size(changes))]();
  }
  void expectProtected(InodeId ino) {
    // Every block in `seenBlocks`, against writes in place.
    auto rows = q.rows(ino, 0, UINT64_MAX, 100);
    for (auto& row : *rows) EXPECT_TRUE(row.shared || !seenBlocks.contains(row.block));
    if (auto entries = q.readdir(ino, 0, 100); entries.ok()) {
      for (auto& entry : *entries) expectProtected(entry.ino);
    }
  }

  SimRandom random;
};

TEST(Snapshots, NeverChangeAndLeaveNothingBehind) {
  for (uint64_t seed = 1; seed <= 30 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomTree w(seed, true);
    std::map<uint64_t, std::pair<InodeId, std::string>> taken;
    for (int round = 0; round < 40; ++round) {
      for (int i = 0; i < 15; ++i) w.change();
      if (taken.size() > w.random.below(8)) {
        auto victim = std::next(taken.begin(), w.random.below(taken.size()));
        ASSERT_EQ(w.removeSnapshot(victim->first), Errno::OK);
        taken.erase(victim);
      }
      if (w.random.chance(70)) w.collect();
      w.seenBlocks.clear();
      for (auto& [id, was] : taken) ASSERT_EQ(w.frozen(id, was.first), was.second);
      w.expectProtected(kRootInode);
      InodeId top(w.pick(schema::Kind::DIRECTORY));
      taken[w.snapshot(top.value, "s" + std::to_string(round)).count] = {top, w.present(top)};
    }
    ASSERT_EQ(w.problems(), "");
    for (auto& [id, was] : taken) w.removeSnapshot(id);
    while (w.collect()) continue;
    // History has saved permissions in this table too; problems() finds those without an inode.
    auto store = w.q.store();
    for (auto at = store.from(meta::Table::SNAPSHOT, meta::key(2)); at->valid(); at->next()) {
      auto section = static_cast<meta::SnapshotKey>(meta::keyNumber(at->key(), 0));
      EXPECT_TRUE(seed % 2 == 0 && (section == meta::SnapshotKey::FORMER_PERMISSIONS ||
                                    section == meta::SnapshotKey::LAST_PERMISSIONS));
    }
    EXPECT_EQ(w.problems(), "");
  }
}

TEST(Snapshots, HoldOnlyWhatTheyContain) {
  TreeWorld w;
  auto in = w.mkdir(TreeWorld::kRoot, "in").ino;
  auto image = w.file(in, "image", 100), outside = w.file(TreeWorld::kRoot, "outside", 1);
  auto id = w.snapshot(in, "s").count;
  w.rename(TreeWorld::kRoot, "outside", in, "moved");
  EXPECT_FALSE(w.q.rows(InodeId(outside), 0, 1, 1)->at(0).shared);
  w.reap(w.unlink(in, "moved").ino);
  EXPECT_EQ(w.q.counts().reclaimBlocks, 1U);
  for (int i = 0; i < 3; ++i) w.writeBlocks(image, 7, 1);
  w.chmod(image, 0600);
  EXPECT_EQ(w.q.counts().reclaimBlocks, 3U);
  EXPECT_EQ(w.snapshotRecords(meta::SnapshotKey::PREIMAGE), 3U) << "two inodes and one row";
  EXPECT_EQ(w.q.snapshots({}).visibleIn(InodeId(in)).at(0).heldBytes, kB);
  for (auto& use : blockUses(w.kv, {}, 1000)) EXPECT_EQ(userOf(w.kv, use), BlockUser::FILE);
  w.removeSnapshot(id);
  w.collect();
  EXPECT_EQ(w.q.counts().reclaimBlocks, 4U);
  EXPECT_FALSE(w.q.rows(InodeId(image), 0, 1, 1)->at(0).shared);
}

TEST(Snapshots, ManyNamesOrAncestorsBringNoFileIntoOne) {
  TreeWorld w;
  w.watch = false;
  auto deep = TreeWorld::kRoot, old = w.file(TreeWorld::kRoot, "old", 1);
  for (int i = 0; i < 1100; ++i) deep = w.mkdir(deep, "d").ino;
  w.snapshot(TreeWorld::kRoot, "s");
  auto linked = w.file(TreeWorld::kRoot, "linked", 2);
  auto moved = w.file(w.mkdir(TreeWorld::kRoot, "new").ino, "moved", 4);
  w.rename(TreeWorld::kRoot, "new", deep, "new");
  for (int i = 0; i < 600; ++i)
    w.link(i % 2 == 0 ? old : linked, TreeWorld::kRoot, std::to_string(i));
  for (auto ino : {old, linked, moved}) w.truncate(ino, 0);
  EXPECT_EQ(w.q.counts().reclaimBlocks, 6U);
  w.writeBlocks(linked, 0, 1);
  w.snapshot(TreeWorld::kRoot, "later");
  w.truncate(linked, 0);
  EXPECT_EQ(w.q.counts().reclaimBlocks, 6U);
  EXPECT_EQ(w.problems(), "");
}

TEST(Snapshots, SeeATruncationThatIsStillUnderWay) {
  TreeWorld w;
  w.watch = false;
  auto ino = w.file(TreeWorld::kRoot, "f", kRowsPerTrim);
  w.writeBlocks(ino, kRowsPerTrim, 10);
  auto whole = w.snapshot(TreeWorld::kRoot, "whole").count;
  w.truncate(ino, 0);
  w.truncate(ino, 2 * kRowsPerTrim * kB);
  auto cut = w.snapshot(TreeWorld::kRoot, "cut").count;
  w.trim(ino);
  EXPECT_EQ(w.q.snapshots({}).rows(whole, InodeId(ino), kRowsPerTrim, 100).size(), 10U);
  EXPECT_EQ(w.q.snapshots({}).rows(cut, InodeId(ino), kRowsPerTrim, 100).size(), 0U);
  EXPECT_EQ(w.problems(), "");
}

TEST(Snapshots, UsersTakeTheirOwnOutsideQuotas) {
  TreeWorld w;
  auto home = w.mkdir(TreeWorld::kRoot, "home").ino;
  w.chown(home, 5, 5);
  auto roots = w.snapshot(home, "backup").count;
  EXPECT_EQ(w.snapshot(home, "backup").count, roots) << "a retry";
  EXPECT_EQ(w.snapshot(home, "backup", 2).err, Errno::EXIST);
  for (auto name : {"", "..", "a/b"}) EXPECT_EQ(w.snapshot(home, name).err, Errno::INVAL);
  w.uid = 5;
  EXPECT_EQ(w.snapshot(TreeWorld::kRoot, "mine").err, Errno::PERM);
  EXPECT_EQ(w.removeSnapshot(roots), Errno::PERM);
  EXPECT_EQ(w.snapshot(home, "mine").err, Errno::OK);
  w.limit(home, {kB});
  EXPECT_EQ(w.snapshot(home, "more").err, Errno::PERM);
}

TEST(Totals, AreCountedWhileTheTreeChanges) {
  // Method: idle files between the active ones, so that the scan takes several steps.
  RandomTree w(2, false);
  auto idle = w.mkdir(TreeWorld::kRoot, "idle").ino;
  for (int i = 0; i < 5000; ++i) {
    w.create(idle, std::to_string(i));
    if (i % 10 == 0) w.change();
  }
  w.raise();
  auto store = w.q.store();
  ASSERT_EQ(meta::usageState(store), meta::UsageState::COUNTING);
  while (meta::usageState(store) == meta::UsageState::COUNTING) {
    for (int i = 0; i < 200; ++i) w.change();
    w.run([](auto d) { d.setCountUsage(); });
    ASSERT_EQ(w.problems(), "");
  }
  EXPECT_EQ(w.used(TreeWorld::kRoot).inodes + 1, w.q.counts().inodes);
  store.put(meta::Table::USAGE, meta::key(meta::UsageKey::TOTALS, idle), meta::Totals().encode());
  EXPECT_NE(w.problems().find("the totals of directory"), std::string::npos);
}

TEST(Quotas, RefuseWhatGrowsAndNothingElse) {
  TreeWorld w;
  auto outer = w.mkdir(TreeWorld::kRoot, "outer").ino, inner = w.mkdir(outer, "inner").ino;
  w.limit(outer, {5 * kB});
  w.limit(inner, {0, 2});
  auto big = w.file(TreeWorld::kRoot, "big", 4), small = w.file(inner, "small", 2);
  EXPECT_EQ(w.rename(TreeWorld::kRoot, "big", inner, "big").err, Errno::QUOTA);
  EXPECT_EQ(w.link(big, inner, "big").err, Errno::X_DEV);
  EXPECT_EQ(w.clone(big, 0, 4, w.create(inner, "copy").ino, 0, 4 * kB).err, Errno::QUOTA);
  EXPECT_EQ(w.create(inner, "third").err, Errno::QUOTA);
  EXPECT_EQ(w.create(inner, "copy").err, Errno::EXIST);
  EXPECT_EQ(w.link(small, inner, "again").err, Errno::OK);
  EXPECT_EQ(w.used(outer), (Usage{2 * kB, 3}));
  EXPECT_EQ(w.rename(inner, "again", TreeWorld::kRoot, "out").err, Errno::X_DEV);
  w.unlink(inner, "again");
  EXPECT_EQ(w.rename(TreeWorld::kRoot, "big", inner, "small").err, Errno::OK)
      << "it replaces enough";
  w.limit(outer, {1, 1});
  EXPECT_EQ(w.rename(inner, "small", outer, "up").err, Errno::OK);
  EXPECT_EQ(w.unlink(outer, "up").err, Errno::OK);
  EXPECT_EQ(w.used(outer), (Usage{0, 2}));
  EXPECT_EQ(w.problems(), "");
}

TEST(Quotas, Q7AnInodeLimitAloneLimitsMetadata) {
  TreeWorld w;
  w.watch = false;
  auto home = w.mkdir(TreeWorld::kRoot, "home").ino;
  w.limit(home, {0, 1024});
  auto store = w.q.store();
  EXPECT_EQ(meta::quotaOn(store, InodeId(home))->metadataLimitBytes, 65U << 20);
}

TEST(Quotas, Q7LimitEveryKindOfMetadata) {
  for (int way = 0; way < 4; ++way) {
    TreeWorld w;
    w.watch = false;
    auto home = w.mkdir(TreeWorld::kRoot, "home").ino, file = w.file(home, "file", 1);
    w.limit(home, {1U << 20});
    auto large = w.create(home, "large").ino;
    for (int i = 0; i < 15; ++i)
      w.xattr(large, "user." + std::to_string(i), std::string(65536, 'x'));
    auto add = [&](const std::string& name) {
      if (way == 0) return w.xattr(file, "user." + name, std::string(300, 'x'));
      if (way == 1) return w.link(file, home, name);
      if (way == 2) return w.create(home, name);
      w.xattr(w.create(TreeWorld::kRoot, name).ino, "user.a", std::string(9000, 'x'));
      return w.rename(TreeWorld::kRoot, name, home, name);
    };
    for (int i = 0; i < (way == 3 ? 10 : 260); ++i) add(std::to_string(i));
    EXPECT_EQ(add("more").err, Errno::QUOTA) << way;
    EXPECT_EQ(w.xattr(large, "user.0", "smaller").err, Errno::OK);
    EXPECT_EQ(add("again").err, Errno::OK) << way;
    EXPECT_EQ(w.problems(), "");
  }
}

TEST(Quotas, Q7BlocksOfOneByteUseUpTheRoomForWrites) {
  TreeWorld w;
  w.watch = false;
  w.limit(TreeWorld::kRoot, {1U << 20});
  auto file = w.create(TreeWorld::kRoot, "sparse").ino;
  for (uint64_t index = 0; index < 17'000;) {
    std::vector<RowInfo> rows;
    while (rows.size() < 500) rows.push_back({index++, BlockId(w.nextBlock++), 1, false});
    w.publish(file, index * kB, rows);
  }
  auto store = w.q.store();
  EXPECT_EQ(meta::quotaOn(store, kRootInode)->room(), Usage());
  w.unlink(TreeWorld::kRoot, "sparse");
  EXPECT_EQ(meta::quotaOn(store, kRootInode)->metadataBytes, 0U);
}

TEST(Quotas, Q7AttributesCountFromFormat8On) {
  TreeWorld w(false);
  w.watch = false;
  w.raise(firstFormatWith(Feature::SNAPSHOTS));
  w.limit(TreeWorld::kRoot, {1U << 20});
  for (int i = 0; i < 2100; ++i) w.create(TreeWorld::kRoot, "idle" + std::to_string(i));
  for (int i = 0; i < 20; ++i) {
    auto file = w.create(TreeWorld::kRoot, std::to_string(i)).ino;
    ASSERT_EQ(w.xattr(file, "user.a", std::string(65536, 'x')).err, Errno::OK);
  }
  auto store = w.q.store();
  EXPECT_FALSE(store.from(meta::Table::USAGE, meta::key(meta::UsageKey::EXTRAS))->valid());
  w.raise();
  w.unlink(TreeWorld::kRoot, "0");
  while (meta::isCounting(store)) w.run([](auto d) { d.setCountUsage(); });
  EXPECT_EQ(meta::totalsOf(store, kRootInode).extraBytes, 19 * (65536 + 6 + meta::kXattrCostBytes));
  EXPECT_EQ(w.create(TreeWorld::kRoot, "more").err, Errno::QUOTA);
  EXPECT_EQ(w.problems(), "");
}

}  // namespace
}  // namespace dfs
