// The past in the state machine: what is kept, what it reads as, who sees it, and how it goes.

#include "nameserver/meta/ancestors.h"
#include "nameserver/meta/features.h"
#include "tests/support/nameserver/test_past_world.h"

#include <random>

namespace dfs {
namespace {

void changeAtRandom(PastWorld& w, std::mt19937& random) {
  auto name = [&]() { return std::string(1, static_cast<char>('a' + random() % 4)); };
  auto directory = [&]() {
    auto at = kTop;
    for (uint64_t next; (next = w.at(at, name())) != 0 &&
                        w.attr(next).kind == schema::Kind::DIRECTORY && random() % 4 != 0;)
      at = next;
    return at;
  };
  auto one = directory(), other = directory();
  auto first = name(), second = name();
  auto what = random() % 9;
  if (what == 0) w.mkdir(one, first);
  if (what == 1 || what == 2) w.file(one, first, 1);
  if (what == 3) w.overwrite(w.at(one, first), 2);
  if (what == 4) w.link(w.at(one, first), other, second);
  if (what == 5 || what == 6) w.rename(one, first, other, second, false, what == 6);
  if (what >= 7) w.unlink(one, first, what == 8);
}

TEST(Ancestors, LeadToTheRootAndThroughTheTrashOnlyIfAsked) {
  PastWorld w(7, 0);
  w.mkdir(kTop, "a");
  auto a = w.at(kTop, "a");
  w.mkdir(a, "b");
  auto b = w.at(a, "b");
  using Removed = meta::Ancestors::Removed;
  using Path = std::vector<uint64_t>;
  auto above = [&w](uint64_t directory, Removed removed) {
    meta::Store store(w.kv);
    Path path;
    for (auto at : meta::Ancestors(store, InodeId(directory), removed)) path.push_back(at.value);
    return path;
  };
  EXPECT_EQ(above(b, Removed::STOP), (Path{b, a, kTop}));
  EXPECT_EQ(above(kTop, Removed::FOLLOW), Path{kTop});
  EXPECT_EQ(above(0, Removed::FOLLOW), Path());
  EXPECT_EQ(above(b + 1000, Removed::FOLLOW), Path{b + 1000});
  w.pass(kDay);
  w.rmdir(a, "b");
  w.reap(b);
  EXPECT_EQ(above(b, Removed::FOLLOW), (Path{b, a, kTop}));
  EXPECT_EQ(above(b, Removed::STOP), Path{b});
}

TEST(Past, EveryTreeReadsAsItWasUntilItsDaysAreOver) {
  for (uint32_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    PastWorld w(7, 0);
    w.watch = false;
    std::mt19937 random(seed);
    std::map<uint64_t, std::string> copies;
    for (int step = 0; step < 120; ++step) {
      for (int i = 0; i < 8; ++i) changeAtRandom(w, random);
      auto when = w.pass(kDay / 8);
      copies[when] = w.tree(kRootInode);
    }
    size_t readable = 0;
    for (auto& [when, copy] : copies) {
      if (w.sizeAt(kTop, "", when + meta::kNanosPerSec) < 0 ||
          when < w.q.past().rule(kRootInode)->wholeSince)
        continue;
      EXPECT_EQ(w.treeAt(kRootInode, when), copy);
      ++readable;
    }
    EXPECT_GE(readable, 7u * 8);
    EXPECT_EQ(w.sizeAt(kTop, "", copies.begin()->first), -1) << "a tree with holes is refused";
    EXPECT_EQ(w.problems(), "");
    seed % 2 == 0 ? w.purge("") : void(w.pass(8 * kDay));
    EXPECT_EQ(w.q.past().sums().bytes, 0u);
    EXPECT_EQ(w.trash(), Names());
    EXPECT_EQ(w.tree(kRootInode), copies.rbegin()->second);
  }
}

TEST(Past, EveryTreeReadsAsItWasDuringTheGracePeriodAndThinningLeavesASoundStore) {
  for (uint32_t seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(seed);
    PastWorld w;
    w.watch = false;
    w.beginGrace();
    std::mt19937 random(seed);
    std::map<uint64_t, std::string> copies;
    for (int step = 0; step < 80; ++step) {
      w.process = random() % 4;
      for (int i = 0; i < 8; ++i) changeAtRandom(w, random);
      auto when = w.pass(7);
      copies[when] = w.tree(kRootInode);
    }
    for (auto& [when, copy] : copies) EXPECT_EQ(w.treeAt(kRootInode, when), copy);
    if (seed % 2 == 0) w.purge("a");
    auto entries = w.q.past().sums().entries;
    w.pass(kHour);
    EXPECT_LT(w.q.past().sums().entries, entries);
    EXPECT_EQ(w.problems(), "");
    for (auto& [when, copy] : copies) w.treeAt(kRootInode, when);
    w.purge("b");
    w.pass(8 * kDay);
    EXPECT_EQ(w.q.past().sums().entries, 0u);
    EXPECT_EQ(w.tree(kRootInode), copies.rbegin()->second);
  }
}

TEST(Past, WhatStoodForLessThanAMinuteIsNotKeptUnlessItIsAnOldFile) {
  PastWorld w;
  w.file(kTop, "old", 1);
  w.pass(60);
  w.file(kTop, "young", 2);
  w.rename(kTop, "old", kTop, "renamed");
  w.pass(59);
  w.unlink(kTop, "young");
  w.unlink(kTop, "renamed");
  w.pass(1);
  EXPECT_EQ(w.trash(), Names{"renamed"});
  EXPECT_EQ(w.q.counts().reclaimBlocks, 1u);
}

TEST(Past, AFileThatIsSavedAllTheTimeHasAVersionEachMinute) {
  PastWorld w;
  auto cut = w.file(kTop, "cut", 1);
  w.save("replaced", 1);
  for (uint32_t size = 2; size <= 7; ++size) {
    w.pass(21);
    w.overwrite(cut, size);
    w.save("replaced", size);
  }
  for (auto name : {"cut", "replaced"}) {
    w.unlink(kTop, name);
    EXPECT_EQ(w.log(name), "7 6 3 ");
  }
}

TEST(Past, AnEditorThatMovesTheOldFileAsideLeavesVersionsToo) {
  PastWorld w;
  w.file(kTop, "doc", 1);
  w.pass(60);
  for (uint32_t size = 2; size <= 9; ++size) {
    w.rename(kTop, "doc", kTop, "doc~");
    w.file(kTop, "doc", size);
    w.unlink(kTop, "doc~");
    w.pass(21);
  }
  for (int again = 0; again < 3; ++again) {
    w.unlink(kTop, "doc");
    w.file(kTop, "doc", 10);
  }
  EXPECT_EQ(w.log("doc"), "10 9 7 4 1 ");
}

TEST(Past, APurgeLeavesTheWayToWhatIsAnothers) {
  PastWorld w(7, 0);
  w.chmod(kTop, 0777);
  auto shared = w.mkdir(kTop, "shared").ino;
  w.file(shared, "roots", 1);
  w.chown(shared, 5, 5);
  w.uid = 5;
  w.unlink(shared, "roots");
  w.rmdir(kTop, "shared");
  w.purge("");
  EXPECT_EQ(w.trash(), (Names{"shared", "shared/roots"}));
}

TEST(Past, ANameLeavesTheTrashWhenItsPathIsThereAgain) {
  PastWorld w;
  auto d = w.mkdir(kTop, "d").ino;
  for (auto name : {"a", "b"}) w.file(d, name, 1);
  w.pass(60);
  for (auto name : {"a", "b"}) w.unlink(d, name);
  w.rmdir(kTop, "d");
  EXPECT_EQ(w.trash(), (Names{"d", "d/a", "d/b"}));
  auto again = w.mkdir(kTop, "d").ino;
  w.file(again, "a", 2);
  EXPECT_EQ(w.trash(), Names{"d/b"});
  EXPECT_EQ(w.trash(again), Names{"b"});
  EXPECT_EQ(w.log("d/a"), "2 1 ");
}

TEST(Past, RulesHoldFromTheirDirectoryDownAndOutliveIt) {
  PastWorld w;
  auto above = w.mkdir(kTop, "above").ino;
  auto longer = w.mkdir(above, "longer").ino, never = w.mkdir(kTop, "never").ino;
  w.keep(never, 0);
  for (auto directory : {above, longer, never}) w.file(directory, "f", 1);
  w.pass(60);
  for (auto directory : {above, longer, never}) w.unlink(directory, "f");
  w.keep(longer, 30);  // also for what is in the trash already
  w.rmdir(above, "longer");
  w.rmdir(kTop, "above");
  w.pass(7 * kDay - 1);
  EXPECT_EQ(w.trash(), (Names{"above", "above/f", "above/longer", "above/longer/f"}));
  w.pass(2);
  EXPECT_EQ(w.trash(), (Names{"above", "above/longer", "above/longer/f"}));
  w.pass(23 * kDay);
  EXPECT_EQ(w.q.past().sums().entries, 0u);
  EXPECT_EQ(w.q.past().sums().rules, 2u);
}

TEST(Past, ForLackOfRoomTheOldestOfAllRulesGo) {
  PastWorld w(7, 0);
  auto d = w.mkdir(kTop, "d").ino;
  w.keep(d, 3000, 0);
  for (auto [directory, name] : {std::pair(d, "1"), {kTop, "2"}, {d, "3"}, {kTop, "4"}}) {
    w.file(directory, name, 100);
    w.unlink(directory, name);
  }
  w.pass(1);
  w.run([](auto c) { c.initExpire().setBytes(150); });
  EXPECT_EQ(w.trash(), (Names{"4", "d/3"}));
}

TEST(Past, AClockThatWasAheadOnceKeepsNothingForEver) {
  PastWorld w;
  w.file(kTop, "a", 1);
  w.now.sec += 1000 * kDay;
  w.unlink(kTop, "a");
  w.file(kTop, "b", 2);
  w.pass(-1000 * kDay);
  auto when = w.pass(kDay);
  w.unlink(kTop, "b");
  EXPECT_EQ(w.trash(), (Names{"a", "b"}));
  EXPECT_EQ(w.sizeAt(kTop, "b", when), 2);
  w.pass(6 * kDay + 1);
  EXPECT_EQ(w.trash(), Names{"b"});
}

TEST(Past, NeitherTodaysRightsNorThoseOfThenAreWidened) {
  PastWorld w;
  auto closed = w.file(kTop, "closed", 1), opened = w.file(kTop, "opened", 1);
  for (auto name : {"replaced", "hidden", "moved"}) w.file(kTop, name, 1);
  w.chmod(opened, 0600);
  auto when = w.pass(60);
  for (auto ino : {closed, opened}) w.overwrite(ino, 2);
  w.save("replaced", 2);
  w.chmod(closed, 0600);
  w.chmod(opened, 0644);
  w.chmod(w.at(kTop, "replaced"), 0600);
  w.rename(kTop, "hidden", w.mkdir(w.mkdir(kTop, "private", 0700).ino, "open").ino, "f");
  w.rename(kTop, "moved", w.mkdir(kTop, "public").ino, "f");
  for (auto name : {"closed", "opened", "replaced", "hidden"})
    EXPECT_EQ(w.modeAt(name, when), 0600u) << name;
  EXPECT_EQ(w.modeAt("moved", when), 0644u);
  w.unlink(kTop, "replaced");
  EXPECT_EQ(w.modeAt("replaced", when), 0600u);
}

TEST(Past, AUserSeesWhatHeCouldAndPurgesWhatIsHis) {
  PastWorld w(7, 0);
  w.chmod(kTop, 0777);
  auto secret = w.mkdir(kTop, "secret", 0700).ino, inner = w.mkdir(secret, "inner").ino;
  for (auto directory : {kTop, inner}) {
    w.file(directory, "f", 1);
    w.unlink(directory, "f");
  }
  w.rmdir(secret, "inner");
  w.rmdir(kTop, "secret");
  w.uid = 5;
  w.file(kTop, "mine", 1);
  w.unlink(kTop, "mine");
  auto samePath = w.mkdir(w.mkdir(kTop, "secret").ino, "inner").ino;
  EXPECT_EQ(w.trash(samePath), Names());
  EXPECT_EQ(w.log("secret/inner/f"), "");
  EXPECT_EQ(w.trash(), (Names{"f", "mine"}));
  EXPECT_EQ(w.keep(kTop, 0), Errno::PERM);
  w.purge("");
  w.uid = 0;
  EXPECT_EQ(w.trash(), (Names{"f", "secret/inner/f"}));
}

TEST(Past, MoreThanOnePieceIsListedAndPurged) {
  PastWorld w(7, 0);
  w.watch = false;
  auto d = w.mkdir(kTop, "d").ino;
  for (int i = 0; i < 4200; ++i) {
    w.create(d, std::to_string(i));
    w.unlink(d, std::to_string(i));
  }
  w.rmdir(kTop, "d");
  EXPECT_EQ(w.trash().size(), 4201u);
  w.purge("d");
  EXPECT_EQ(w.q.past().sums().entries, 0u);
}

TEST(Past, AnOlderClusterKeepsItsFormatUntilTheOwnerOfItsRootSetsARule) {
  PastWorld w(0, 60, TestWorld::kUnraised);
  auto d = w.mkdir(kTop, "d").ino, f = w.file(d, "f", 1);
  w.chown(d, 5, 5);
  auto before = w.pass(kDay);
  w.overwrite(f, 2);
  w.uid = 5;
  EXPECT_EQ(w.keep(d, 7), Errno::PERM);
  w.uid = 0;
  EXPECT_EQ(w.keep(d, 0), Errno::OK);
  meta::Store store(w.kv);
  EXPECT_EQ(KJ_ASSERT_NONNULL(store.cluster()).encode()[0], 2);
  for (auto table : {meta::Table::INODE, meta::Table::DIRENT}) {
    for (auto at = store.from(table, meta::key(0)); at->valid(); at->next())
      EXPECT_EQ(at->value()[0], 1);
  }
  w.pass(2);
  EXPECT_EQ(w.keep(d, 7), Errno::OK);
  EXPECT_EQ(KJ_ASSERT_NONNULL(store.cluster()).encode()[0], 3);
  auto when = w.pass(1);
  w.unlink(d, "f");
  EXPECT_EQ(w.sizeAt(d, "f", when), 2);
  EXPECT_EQ(w.sizeAt(d, "", before), -1);
}

TEST(Past, P8OnlyRunningTimeCountsHoweverOftenTheClockJumps) {
  PastWorld w(7, 0);
  w.file(kTop, "f", 1);
  w.unlink(kTop, "f");
  w.pass(1);
  for (int hour = 0; hour < 7 * 24; ++hour) {
    w.now.sec += 30 * kDay;
    w.run([](auto d) { d.initExpire().setUncountedNs(30 * kDay * meta::kNanosPerSec); });
    ASSERT_EQ(w.trash(), Names{"f"}) << hour;
    w.pass(kHour);
  }
  EXPECT_EQ(w.trash(), Names());
}

TEST(Past, P4AChosenEntryShortensOnlyTheHistoryOfItsOwnTree) {
  PastWorld w(7, 0);
  auto one = w.mkdir(kTop, "one").ino, other = w.mkdir(kTop, "other").ino;
  auto file = w.file(one, "f", 1);
  auto when = w.pass(10);
  w.pass(10);
  w.unlink(one, "f");
  auto store = w.q.store();
  w.run([&](auto d) {
    auto id = d.initExpire().initChosen(1)[0];
    id.setIno(file);
    id.setUntil(meta::holderOf(store, InodeId(file))->until);
  });
  EXPECT_EQ(w.sizeAt(one, "", when), -1);
  EXPECT_EQ(w.sizeAt(kTop, "", when), -1);
  EXPECT_NE(w.sizeAt(other, "", when), -1);
}

}  // namespace
}  // namespace dfs
