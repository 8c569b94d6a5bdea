// Histories of the change feed (I1 to I5). Client 0 changes, and client 1 subscribes.

#include "fuse-client/vfs/changes.h"
#include "tests/sim/restricted_history.h"

namespace dfs {
namespace {

using FeedLines = std::vector<std::string>;

struct FeedReader {
  FeedReader(History& history, InodeId tree, uint32_t uid = 0)
      : c(history), query{.trees = {tree}, .user = Caller{uid, uid, {}}} {
    next();
  }

  FeedLines next(uint64_t afterMs = 300) {
    constexpr const char* kWords[] = {"created",   "written", "closed",  "moved",
                                      "exchanged", "changed", "removed", "rescan"};
    c.pass(afterMs);
    FeedLines lines;
    for (bool isAtEnd = false; !isAtEnd;) {
      auto page = c.get(c.vfs(1).changes().read(query));
      if (!page.ok()) return {nameOf(page.err()).cStr()};
      if (page->isGap) lines.emplace_back("gap");
      for (auto& change : page->changes) {
        auto from = change.hasTwoPlaces() ? change.from.name + " " : "";
        lines.push_back(kWords[static_cast<int>(change.kind)] + (" " + from) + change.place.name);
      }
      query.cursor = page->next;
      isAtEnd = page->isAtEnd;
    }
    return lines;
  }

  History& c;
  ChangeQuery query;
};

struct FeedHistory : History {
  FeedHistory() : History({.stores = 2, .clients = 3, .replicas = 2, .delaysNames = true}) {}

  InodeId mkdir(InodeId parent, const char* name) {
    auto ino = get(vfs(0).mkdir(parent, name, 0755, {}))->ino;
    vfs(0).nameTimeoutMs(parent, name, ino, true);  // as the FUSE edge does
    return ino;
  }
  InodeId writeAndClose(InodeId parent, const std::string& name) {
    auto made = *get(vfs(0).create(parent, name, 0644, O_WRONLY | O_CREAT, {}));
    EXPECT_EQ(write(0, made.opened.handle, "whole"), Errno::OK);
    get(vfs(0).release(made.opened.handle));
    return made.attr.ino;
  }
};

TEST(ChangeFeed, I5AWatchedSaveComesInTheOrderOfItsCalls) {
  FeedHistory c;
  FeedReader feed(c, kRootInode);
  c.pass(200);
  c.writeAndClose(kRootInode, "new");
  c.done(1000, c.vfs(0).closesReported());
  ASSERT_EQ(c.get(c.vfs(0).rename(kRootInode, "new", kRootInode, "saved", 0, {})), Errno::OK);
  EXPECT_EQ(feed.next(),
            (FeedLines{"created new", "written new", "closed new", "moved new saved"}));
}

TEST(ChangeFeed, I5AnUnwatchedFileIsCommittedLateOrBeforeItMovesIn) {
  FeedHistory c;
  auto watched = c.mkdir(kRootInode, "watched"), other = c.mkdir(kRootInode, "other");
  c.pass(200);
  FeedReader feed(c, watched);
  c.writeAndClose(other, "first");  // makes the writer ask what is watched
  c.pass(200);
  auto ino = c.writeAndClose(other, "second");
  c.pass(2000);
  EXPECT_EQ(c.member(0)->queries().getattr(ino)->size, 0U);

  c.vfs(0).willMove({other, "second"}, watched);
  c.done(1000, c.vfs(0).closesReported());
  ASSERT_EQ(c.get(c.vfs(0).rename(other, "second", watched, "second", 0, {})), Errno::OK);
  EXPECT_EQ(feed.next(10'000), FeedLines{"created second"});
}

TEST(ChangeFeed, I4ClosesAreRecordedWithoutASubscriber) {
  FeedHistory c;
  FeedReader feed(c, kRootInode);
  ASSERT_TRUE(c.get(c.vfs(1).changes().read({})).ok());  // ends its subscription
  c.pass(500);
  c.writeAndClose(kRootInode, "unsynced");
  c.pass(6000);
  c.save(0, "synced");
  EXPECT_EQ(feed.next(1500), (FeedLines{"created unsynced", "written unsynced", "closed unsynced",
                                        "created synced", "written synced", "closed synced"}));
}

TEST(ChangeFeed, I4AFileThatWasNotCommittedIsNeverClosed) {
  FeedHistory c;
  FeedReader feed(c, kRootInode);
  auto made = c.make(0, "file");
  ASSERT_EQ(c.write(0, made.opened.handle, "never synced"), Errno::OK);
  c.isolateFromAll(c.storeName(0));
  c.isolateFromAll(c.storeName(1));
  c.get(c.vfs(0).release(made.opened.handle));
  c.pass(3000);
  c.killClient(0);
  EXPECT_EQ(feed.next(30'000), (FeedLines{"created file", "written file"}));
}

TEST(ChangeFeed, I4AFileWhoseWritesWereRepeatedIsClosedOnce) {
  FeedHistory c;
  FeedReader feed(c, kRootInode);
  auto made = c.makeWritten("file", "lost");
  c.pass(100);
  for (uint32_t i = 0; i < 2; ++i) c.powerCutStore(i);
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(60'000));
  ASSERT_FALSE(c.lossTold(made));
  c.get(c.vfs(0).release(made.opened.handle));
  EXPECT_EQ(std::ranges::count(feed.next(10'000), "closed file"), 1);
}

TEST(ChangeFeed, I4ACloseComesBeforeTheNextWritersChanges) {
  FeedHistory c;
  FeedReader feed(c, kRootInode);
  ASSERT_TRUE(c.get(c.vfs(1).changes().read({})).ok());
  c.pass(500);
  c.save(0, "file");
  auto handle = c.open(2, "file");
  ASSERT_EQ(c.write(2, handle, "half"), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(2).fsync(c.get(c.vfs(2).lookup(kRootInode, "file"))->ino, false)),
            Errno::OK);
  EXPECT_EQ(feed.next(2000),
            (FeedLines{"created file", "written file", "closed file", "written file"}));
}

TEST(ChangeFeed, I1ACursorOfAnotherHistoryOrOfTheFutureIsAGap) {
  FeedHistory c;
  FeedReader feed(c, kRootInode);
  auto good = feed.query.cursor;
  feed.query.cursor.name += 1;
  EXPECT_EQ(feed.next(), FeedLines{"gap"});
  feed.query.cursor = good.at({good.position.index + 1000, 0});
  EXPECT_EQ(feed.next(), FeedLines{"gap"});
  feed.query.cursor = good;
  EXPECT_EQ(feed.next(), FeedLines{});
}

TEST(ChangeFeed, I1WhatARestartHasForgottenIsAGap) {
  FeedHistory c;
  FeedReader feed(c, kRootInode);
  c.save(0, "unread");
  c.pass(3000);
  c.stopName(0);
  c.startNames();
  ASSERT_TRUE(c.waitHealthy(60'000));
  EXPECT_EQ(feed.next(), FeedLines{"gap"});
}

TEST(ChangeFeed, I2AWatchEndsWhenItsPathNoLongerLeadsToItsTree) {
  FeedHistory c;
  auto tree = c.mkdir(c.mkdir(kRootInode, "above"), "tree");
  c.pass(200);
  FeedReader feed(c, tree);
  ASSERT_EQ(c.get(c.vfs(0).rename(kRootInode, "above", kRootInode, "moved", 0, {})), Errno::OK);
  EXPECT_EQ(feed.next(), FeedLines{"removed "});
}

TEST(ChangeFeed, I2AFileWithMoreNamesThanAreRecordedAsksForARescan) {
  FeedHistory c;
  auto file = c.writeAndClose(kRootInode, "file");
  auto last = c.mkdir(kRootInode, "last");
  for (int i = 0; i < 20; ++i)
    ASSERT_TRUE(c.get(c.vfs(0).link(file, kRootInode, std::to_string(i), {})).ok());
  ASSERT_TRUE(c.get(c.vfs(0).link(file, last, "name", {})).ok());
  c.pass(6000);
  FeedReader feed(c, last);
  ASSERT_TRUE(c.get(c.vfs(0).setattr(file, {.mode = true}, nullptr, {})).ok());
  EXPECT_EQ(feed.next(), FeedLines{"rescan "});
}

TEST(ChangeFeed, I3AnOldCursorShowsNothingOfWhatIsClosedToday) {
  FeedHistory c;
  auto directory = c.mkdir(kRootInode, "directory");
  c.pass(200);
  FeedReader feed(c, kRootInode, 1000);
  c.mkdir(directory, "secret");
  SetAttr set{.mode = true};
  set.to.mode = 0700;
  ASSERT_TRUE(c.get(c.vfs(0).setattr(directory, set, nullptr, {})).ok());
  EXPECT_EQ(feed.next(), (FeedLines{"changed directory", "rescan directory"}));
}

TEST(ChangeFeed, I3NothingIsShownFromWhenADirectoryAboveWasClosed) {
  FeedHistory c;
  auto above = c.mkdir(kRootInode, "above"), tree = c.mkdir(above, "tree");
  c.pass(200);
  FeedReader feed(c, tree, 1000);
  for (uint32_t mode : {0700, 0711}) {
    SetAttr set{.mode = true};
    set.to.mode = mode;
    ASSERT_TRUE(c.get(c.vfs(0).setattr(above, set, nullptr, {})).ok());
    c.mkdir(tree, mode == 0700 ? "secret" : "public");
  }
  EXPECT_EQ(feed.next(), (FeedLines{"rescan ", "rescan ", "created public"}));
}

TEST(ChangeFeed, I3ARestrictedMachineSeesOnlyItsSubtree) {
  Restricted c;
  c.restrict({.subtree = c.in, .path = "/in"});
  FeedReader byPath(c, c.in), outside(c, c.in), byInode(c, c.in);
  outside.query.trees = {c.out};
  byInode.query = {.cursor = byPath.query.cursor,
                   .trees = {kRootInode},
                   .directories = {c.out},
                   .files = {c.secret}};
  c.truncate(c.secret, 1);
  c.mkdir(c.out, "hidden");
  ASSERT_EQ(c.get(c.vfs(0).rename(c.out, "secret", c.in, "given", 0, {})), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).rename(c.in, "given", c.out, "taken", 0, {})), Errno::OK);
  EXPECT_EQ(byPath.next(), (FeedLines{"created given", "removed given"}));
  EXPECT_EQ(byInode.next(), (FeedLines{"moved  given", "moved given "}));
  EXPECT_EQ(outside.next(), FeedLines{nameOf(Errno::NO_ENT).cStr()});
}

TEST(ChangeFeed, I3AFixedUserCannotClaimToBeRoot) {
  Restricted c;
  auto closed = c.mkdir(c.in, "closed", 0700);
  c.restrict({.subtree = c.in, .path = "/in", .fixedUser = true, .uid = 1000, .gid = 1000});
  FeedReader byPath(c, c.in), byInode(c, c.in);
  byInode.query.user.reset();
  c.mkdir(closed, "hidden");
  c.mkdir(c.in, "shown");
  EXPECT_EQ(byPath.next(), FeedLines{"created shown"});
  EXPECT_EQ(byInode.next(), FeedLines{"created shown"});
}

TEST(ChangeFeed, ASubscriptionPastItsLimitIsRefused) {
  FeedHistory c;
  ChangeQuery query{.files = std::vector<InodeId>(kSubscribedMax + 1, kRootInode)};
  EXPECT_EQ(c.get(c.vfs(1).changes().read(query)).err(), Errno::INVAL);
}

}  // namespace
}  // namespace dfs
