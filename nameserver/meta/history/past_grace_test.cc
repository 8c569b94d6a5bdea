// The grace period, the versions of a document, and files that leave a tree (P2, P5, P6).

#include "tests/support/nameserver/test_past_world.h"

namespace dfs {
namespace {

struct GraceWorld : PastWorld {
  GraceWorld() {
    watch = false;
    beginGrace();
  }
  void write(uint64_t ino, uint32_t size) {
    publish(ino, size, {{0, BlockId(nextBlock++), size, false}}, now);
  }
  Outcome<PastInode> seen(uint64_t root, uint64_t directory, const std::string& name,
                          uint64_t when) {
    return q.past().lookupAt(InodeId(directory), bytesOf(name), when, InodeId(root));
  }
  size_t copiesOfSize(uint64_t size, uint32_t modeBits) {
    // Under any name that has ended.
    meta::Store store(kv);
    size_t count = 0;
    for (auto at = store.from(meta::Table::PAST, meta::key(0)); at->valid(); at->next()) {
      auto item = meta::PastItem::decode(at->key(), at->value());
      for (auto when : {item.since, item.until - 1}) {
        auto found = seen(kTop, item.of.value, item.name, when);
        count += found.ok() && found->attr.size == size && (found->attr.mode & modeBits) != 0;
      }
    }
    return count;
  }
};

TEST(Grace, EverySaveIsKeptForAnHourAndThenOneEachMinute) {
  GraceWorld w;
  auto cut = w.file(kTop, "cut", 1);
  w.save("replaced", 1);
  uint64_t between = 0;
  for (uint32_t size = 2; size <= 7; ++size) {
    if (auto when = w.pass(21); size == 5) between = when;
    w.overwrite(cut, size);
    w.save("replaced", size);
  }
  for (auto name : {"cut", "replaced"}) {
    w.unlink(kTop, name);
    EXPECT_EQ(w.log(name), "7 6 5 4 3 2 1 ");
  }
  w.pass(kHour + 1);
  for (auto name : {"cut", "replaced"}) {
    EXPECT_EQ(w.log(name), "7 6 3 ");
    EXPECT_EQ(w.sizeAt(kTop, name, between), 6);
  }
}

TEST(Grace, YoungFilesStayIfTheyWentWithOldOnes) {
  GraceWorld w;
  auto tree = w.mkdir(kTop, "tree").ino;
  w.file(kTop, "old", 1);
  w.pass(60);
  w.process = 1;
  auto inner = w.mkdir(tree, "inner").ino, scratch = w.mkdir(kTop, "scratch").ino;
  for (auto directory : {kTop, tree, inner, scratch}) w.file(directory, "f", 1);
  w.unlink(tree, "f");  // a lock file
  ++w.process;
  w.unlink(scratch, "f");
  w.rmdir(kTop, "scratch");
  ++w.process;
  for (auto name : {"f", "old"}) w.unlink(kTop, name);
  w.process = 0;  // The client names no process.
  w.unlink(inner, "f");
  w.rmdir(tree, "inner");
  w.rmdir(kTop, "tree");
  w.pass(kHour - 1);
  EXPECT_EQ(w.trash().size(), 8u);
  w.pass(2);
  EXPECT_EQ(w.trash(), (Names{"f", "old", "tree", "tree/inner", "tree/inner/f"}));
}

TEST(Grace, ShortLivedFilesGiveWayFirstAndGoWithTheirRule) {
  GraceWorld w;
  w.file(kTop, "old", 100);
  w.pass(60);
  for (auto name : {"first", "second"}) w.file(kTop, name, 100);
  for (auto name : {"old", "first", "second"}) w.unlink(kTop, name);
  w.pass(1);
  w.run([](auto c) { c.initExpire().setBytes(100); });
  EXPECT_EQ(w.trash(), (Names{"old", "second"}));
  EXPECT_EQ(w.q.past().sums().crowded, 0u);
  w.keep(kTop, 0);
  w.pass(1);
  EXPECT_EQ(w.trash(), Names());
}

TEST(Grace, OnlyAClusterWithAPastChangesItsFormat) {
  PastWorld w(0, 60, TestWorld::kUnraised);
  meta::Store store(w.kv);
  w.beginGrace();
  w.process = 1;
  auto f = w.file(kTop, "f", 1);
  for (uint32_t uid : {5, 6}) w.chown(f, uid, uid);
  EXPECT_EQ(meta::heldInode(store, InodeId(f)).encode()[0], 1);
  EXPECT_EQ(store.from(meta::Table::DIRENT, meta::key(0))->value()[0], 1);
  EXPECT_EQ(KJ_ASSERT_NONNULL(store.cluster()).encode()[0], 2);
  w.keep(kTop, 7);
  EXPECT_EQ(KJ_ASSERT_NONNULL(store.cluster()).encode()[0], 4);
}

enum class Saving { MOVE_ASIDE, RENAME_OVER, COPY_FIRST, LINK_FIRST, EXCHANGE };

void saveDocument(GraceWorld& w, Saving how, const std::string& name) {
  auto old = w.at(kTop, name);
  auto other = how == Saving::MOVE_ASIDE || how == Saving::EXCHANGE ? "shared.tmp" : name + "~";
  switch (how) {
    case Saving::MOVE_ASIDE:
      w.rename(kTop, name, kTop, other);
      w.file(kTop, name, 1);
      break;
    case Saving::LINK_FIRST:
      w.link(old, kTop, other);
      [[fallthrough]];
    case Saving::RENAME_OVER:
      w.save(name, 1);
      break;
    case Saving::COPY_FIRST:
      w.file(kTop, other, w.attr(old).size);
      w.overwrite(old, 1);
      break;
    case Saving::EXCHANGE:
      w.file(kTop, other, 1);
      w.rename(kTop, other, kTop, name, false, true);
  }
  w.unlink(kTop, other);
}

TEST(Documents, ClosingOrPurgingOneCoversItsEarlierNamesAndVersionsAndNoOther) {
  constexpr uint32_t kSecret = 77, kOther = 88;
  for (int variant = 0; variant < 15; ++variant) {
    SCOPED_TRACE(variant);
    auto how = static_cast<Saving>(variant % 5);
    GraceWorld w;
    w.chmod(kTop, 0777);
    w.uid = 5;
    w.save("other", kOther);
    w.save("conf", kSecret);
    w.pass(60);
    saveDocument(w, how, "other");
    for (int i = variant < 10 ? 2 : 70; i > 0; --i) saveDocument(w, how, "conf");
    w.rename(kTop, "conf", kTop, "renamed");
    saveDocument(w, how, "renamed");
    w.pass(variant / 5 == 1 ? 2 * kHour : 1);
    EXPECT_GT(w.copiesOfSize(kSecret, 044), 0u);
    w.chmod(w.at(kTop, "renamed"), 0600);
    EXPECT_EQ(w.copiesOfSize(kSecret, 044), 0u);
    w.uid = 0;
    w.chown(w.at(kTop, "renamed"), 6, 6);
    EXPECT_EQ(w.copiesOfSize(kSecret, 0444), 0u);
    auto others = w.log("other");
    w.purge("renamed");
    EXPECT_EQ(w.copiesOfSize(kSecret, 0777), 0u);
    EXPECT_EQ(w.log("other"), others);
  }
}

TEST(Documents, WhatIsWrittenOutsideATreeDoesNotShowInItsPast) {
  GraceWorld w;
  auto open = w.mkdir(kTop, "open").ino, closed = w.mkdir(kTop, "closed", 0700).ino;
  auto inner = w.mkdir(open, "inner").ino, leaves = w.mkdir(open, "leaves").ino;
  auto returns = w.file(open, "returns", 1), stays = w.file(open, "stays", 1);
  auto early = w.file(leaves, "early", 1), late = w.file(leaves, "late", 1);
  auto when = w.pass(60);
  w.write(early, 2);
  for (auto name : {"returns", "leaves"}) w.rename(open, name, closed, name);
  w.rename(open, "stays", inner, "stays");
  for (auto file : {returns, stays, late}) w.write(file, 2);
  w.overwrite(returns, 3);
  w.rename(closed, "returns", open, "returns");
  for (int64_t wait : {int64_t(1), 2 * kHour}) {
    w.pass(wait);
    EXPECT_EQ(w.seen(open, open, "returns", when).err(), Errno::NO_ENT);
    EXPECT_EQ(w.seen(kTop, open, "returns", when)->attr.mode, 0600u);
    EXPECT_EQ(w.seen(open, open, "stays", when)->attr.mode, 0644u);
    EXPECT_TRUE(w.seen(open, leaves, "early", when).ok());
    EXPECT_EQ(w.seen(open, leaves, "late", when).err(), Errno::NO_ENT);
    EXPECT_TRUE(w.seen(leaves, leaves, "late", when).ok());
  }
}

TEST(RetentionRules, NoUserTakesThemAllEvenIfAnOlderReleaseLetHim) {
  for (bool older : {false, true}) {
    PastWorld w(7, 60, older ? TestWorld::kUnraised : kNameStoreFormat);
    w.watch = false;
    w.chmod(kTop, 0777);
    if (!older) w.beginGrace();
    auto another = [&w]() { return w.keep(w.mkdir(kTop, std::to_string(w.index)).ino, 1); };
    uint32_t taken = 0;
    for (w.uid = 5; another() == Errno::OK;) ++taken;
    EXPECT_EQ(taken, older ? kKeepRulesMax - 1 : 256);
    w.beginGrace();
    for (uint32_t uid : {6, 0}) {
      w.uid = uid;
      EXPECT_EQ(another(), Errno::OK);
    }
  }
}

}  // namespace
}  // namespace dfs
