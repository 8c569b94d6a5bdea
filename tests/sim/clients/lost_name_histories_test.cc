// A mount repeats the changes that its name server loses in a power cut (Y9), or reports them (Y14).

#include "tests/sim/clients/cut_history.h"

namespace dfs {
namespace {

// --- names that are sent again ---

TEST(PowerCutHistories, Y9NobodySeesTheStateWithoutALostRename) {
  CutHistory c;
  c.renameUnsynced();
  c.cutNames();
  EXPECT_EQ(c.get(c.vfs(1).lookup(c.from, "f")).err(), Errno::NO_ENT);
  EXPECT_EQ(c.get(c.vfs(1).lookup(c.to, "f"))->ino, c.moved);
  for (auto ino : {c.to, c.from, c.moved, kRootInode}) EXPECT_EQ(c.sync(ino), Errno::OK);
}

TEST(PowerCutHistories, Y9LostFilesReturnWithTheirNumbersAndData) {
  CutHistory c;
  c.synced("paper", "ppp");
  c.synced("draft", "");
  c.markNames();
  ASSERT_EQ(c.get(c.vfs(0).unlink(kRootInode, "draft", {})), Errno::OK);
  auto draft = c.makeWritten("draft", "nn");
  auto unnamed = *c.get(c.vfs(0).create(kRootInode, "", 0644, O_RDWR | O_CREAT, {}));
  ASSERT_EQ(c.put(unnamed, 0, "uuuu"), Errno::OK);
  c.cutNames();
  auto found = *c.get(c.vfs(1).lookup(kRootInode, "draft"));
  EXPECT_EQ(found.ino, draft.attr.ino);
  EXPECT_EQ(found.btime, draft.attr.btime);
  EXPECT_EQ(c.get(c.vfs(0).rename(kRootInode, "draft", kRootInode, "paper", 0, {})), Errno::OK);
  ASSERT_TRUE(c.get(c.vfs(0).link(unnamed.attr.ino, kRootInode, "linked", {})).ok());
  c.expectWhole(draft, "paper", "2n");
  c.expectWhole(unnamed, "linked", "4u");
}

TEST(PowerCutHistories, Y9ChangesAreAppliedOnceAlthoughTheNameServerLosesPowerAgain) {
  for (uint64_t ms = 0; ms < 600; ms += 30) {
    SCOPED_TRACE(ms);
    CutHistory c;
    c.world.network.setDelayUs(2'000, 5'000);
    auto own = c.directory("own");
    c.directory("fetches inode numbers", own);
    c.markNames();
    InodeId last;
    for (auto parent : {own, kRootInode}) {
      for (const char* name : {"a", "b", "a"}) {
        last = c.directory("new", parent);
        ASSERT_EQ(c.get(c.vfs(0).rename(parent, "new", parent, name, 0, {})), Errno::OK);
      }
      ASSERT_EQ(c.get(c.vfs(0).rmdir(parent, "b", {})), Errno::OK);
    }
    c.marked.clear();  // One of these has waited for a sync.
    c.cutNames();
    c.pass(ms);
    c.powerCutNames();
    c.startNames();
    EXPECT_EQ(c.get(c.vfs(1).lookup(kRootInode, "a"))->ino, last);
    for (auto parent : {own, kRootInode}) {
      for (const char* name : {"b", "new"})
        EXPECT_EQ(c.get(c.vfs(1).lookup(parent, name)).err(), Errno::NO_ENT);
      EXPECT_EQ(c.sync(parent), Errno::OK);
    }
  }
}

TEST(PowerCutHistories, Y9ASuccessorSendsWhatItsPredecessorHadKept) {
  for (int crashes : {1, 2}) {
    CutHistory c;
    c.beginRecording(c);
    c.synced("old", "ooo");
    c.markNames();
    ASSERT_EQ(c.get(c.vfs(0).rename(kRootInode, "old", kRootInode, "moved", 0, {})), Errno::OK);
    auto file = c.makeWritten("new", "nn");
    c.pass(100);
    if (crashes == 2) c.crash(c, []() {});
    c.crash(c, [&c]() { c.cutNames(0); });
    EXPECT_EQ(c.runs(1, "moved"), "3o");
    c.expectWhole(file, "new", "2n");
    EXPECT_EQ(c.sync(kRootInode), Errno::OK);
  }
}

TEST(PowerCutHistories, Y9AChangeThatBuildsOnAnotherMountsSurvivesThatMount) {
  CutHistory c;
  c.pass(1500);
  c.machineOf("names").disk.setDelayUs(5, 60, 500'000, 500'000);
  auto parent = c.directory("parent");
  auto beganNs = c.world.time.nowNs();
  auto made = c.get(c.vfs(1).mkdir(parent, "child", 0755, {}))->ino;
  EXPECT_GE(c.world.time.nowNs() - beganNs, 500'000'000U) << "the reply has not waited for a sync";
  c.killClient(0);
  c.powerCutNames();
  c.machineOf("names").disk.setDelayUs(5, 60, 100, 3000);
  c.startNames();
  EXPECT_EQ(c.get(c.vfs(1).lookup(parent, "child"))->ino, made);
}

// --- names that are lost with the session ---

TEST(PowerCutHistories, Y14NoOtherCallUsesUpTheErrorOfALostRename) {
  for (std::string by : {"mkdir", "fsync", "fsync of a file", "fsync of the root", "restart"}) {
    SCOPED_TRACE(by);
    CutHistory c;
    c.loseRename();
    if (by == "mkdir" || by == "restart") c.directory("new", c.other);
    if (by == "fsync") c.sync(c.other);
    if (by == "fsync of a file") c.save(0, "unrelated");
    if (by == "fsync of the root") EXPECT_EQ(c.sync(kRootInode), Errno::IO);
    c.pass(500);
    if (by == "restart") {
      c.killNames();
      c.startNames();
    }
    ASSERT_TRUE(c.get(c.vfs(1).lookup(c.from, "f")).ok()) << "the test shows nothing";
    for (auto ino : {c.to, c.from, c.moved}) {
      EXPECT_EQ(c.sync(ino), Errno::IO) << ino.value;
      EXPECT_EQ(c.sync(ino), Errno::OK) << ino.value;
    }
    EXPECT_EQ(c.sync(kRootInode), by == "fsync of the root" ? Errno::OK : Errno::IO);
  }
}

TEST(PowerCutHistories, Y14AFileWhoseCreationIsLostIsKeptAsACopy) {
  CutHistory c;
  c.markNames();
  auto file = c.makeWritten("f", "uuu");
  c.cutNamesAndEndSession();
  ASSERT_FALSE(c.get(c.vfs(1).lookup(kRootInode, "f")).ok()) << "the test shows nothing";
  EXPECT_NE(c.sync(file), Errno::OK);
  c.get(c.vfs(0).release(file.opened.handle));
  EXPECT_EQ(c.sync(kRootInode), Errno::IO);
  EXPECT_EQ(c.sync(kRootInode), Errno::OK);
  EXPECT_TRUE(c.done(10'000, c.vfs(0).syncAll()));
  auto listing = *c.get(c.vfs(1).opendir(kRootInode));
  auto entries = *c.get(c.vfs(1).readdir(kRootInode, listing, 0, 100, false));
  auto copy =
      std::ranges::find_if(entries, [](auto& one) { return one.name.starts_with("f.rec"); });
  ASSERT_NE(copy, entries.end());
  EXPECT_EQ(c.runs(1, copy->name.c_str()), "3u");
}

TEST(PowerCutHistories, Y14EachOpenDescriptorOfADirectoryGetsTheError) {
  CutHistory c;
  c.loseRename();
  auto open = [&c]() { return *c.get(c.vfs(0).opendir(c.to)); };
  auto mine = open(), theirs = open();
  EXPECT_EQ(c.sync(c.to, theirs), Errno::IO);
  EXPECT_EQ(c.sync(c.to, open()), Errno::OK);
  EXPECT_EQ(c.sync(c.to, mine), Errno::IO);
  for (auto handle : {mine, theirs}) EXPECT_EQ(c.sync(c.to, handle), Errno::OK);
}

TEST(PowerCutHistories, Y14LostAttributesFailOnlyTheirOwnFiles) {
  CutHistory c;
  auto kept = c.synced("kept", "s"), mode = c.synced("mode", "s"), xattr = c.synced("xattr", "s");
  SetAttr set;
  set.mode = true;
  set.to.mode = 0600;
  ASSERT_TRUE(c.get(c.vfs(0).setattr(kept.attr.ino, set, nullptr, {})).ok());
  c.markNames();
  ASSERT_TRUE(c.get(c.vfs(0).setattr(mode.attr.ino, set, nullptr, {})).ok());
  auto value = kj::heapArray<kj::byte>({'v'});
  ASSERT_EQ(c.get(c.vfs(0).setxattr(xattr.attr.ino, "user.a", kj::mv(value), {}, {})), Errno::OK);
  c.cutNamesAndEndSession();
  EXPECT_EQ(c.sync(kept), Errno::OK);
  ASSERT_EQ(c.append(mode.opened.handle, "its commit succeeds"), Errno::OK);
  EXPECT_EQ(c.sync(mode), Errno::IO);
  EXPECT_EQ(c.sync(xattr), Errno::IO);
}

TEST(PowerCutHistories, Y14AnFsyncCoversTheQueuedChangesThatItSends) {
  for (uint64_t us = 100; us < 3000; us += 300) {
    CutHistory c;
    auto own = c.directory("own");
    c.directory("fetches inode numbers", own);
    ASSERT_EQ(c.sync(own), Errno::OK);
    c.markNames();
    c.directory("new", own);
    auto syncing = c.vfs(0).fsync(own, false).eagerlyEvaluate(nullptr);
    c.world.time.timer.afterDelay(us * kj::MICROSECONDS).wait(c.world.scope);
    c.cutNames(0);
    EXPECT_EQ(c.get(kj::mv(syncing)), Errno::OK) << us;
    c.killClient(0);
    c.restartAfterPowerCut();
    EXPECT_TRUE(c.get(c.vfs(1).lookup(own, "new")).ok()) << us;
  }
}

TEST(PowerCutHistories, Y14TheErrorOutlastsARemountAndACrash) {
  for (int variant = 0; variant < 4; ++variant) {
    SCOPED_TRACE(variant);
    bool crashes = variant % 2 == 0, isKnown = variant < 2;
    CutHistory c;
    c.beginRecording(c);
    auto own = c.directory("own"), other = c.directory("other");
    c.directory("fetches inode numbers", own);
    auto replace = [&]() {
      if (crashes) return c.crash(c, []() {});
      auto& transfer = c.vfs(0).transfer();
      ASSERT_TRUE(c.done(60'000, transfer.prepare()));
      ASSERT_TRUE(c.passUntil([&]() { return transfer.settle(0).empty(); }, 10'000));
      capnp::MallocMessageBuilder state;
      transfer.save(state.initRoot<schema::ClientState>());
      c.killClient(0);
      c.startClient(0, state.getRoot<schema::ClientState>().asReader());
    };
    c.markNames();
    c.directory("new", own);
    c.cutNamesAndEndSession();
    if (isKnown) c.pass(10'000);
    replace();
    c.sync(other);
    ASSERT_FALSE(c.get(c.vfs(1).lookup(own, "new")).ok()) << "the test shows nothing";
    EXPECT_EQ(c.sync(own), Errno::IO);
  }
}

TEST(PowerCutHistories, Y14AChangeThatAReplayDropsFailsItsOwnDirectory) {
  CutHistory c;
  auto own = c.directory("own"), other = c.directory("other");
  c.directory("fetches inode numbers", own);
  c.pass(200);
  c.isolate(c.clientName(0));
  c.directory("taken", own);
  ASSERT_TRUE(c.get(c.vfs(1).mkdir(own, "taken", 0755, {})).ok());
  c.unisolate(c.clientName(0));
  c.pass(20'000);
  c.sync(other);
  EXPECT_EQ(c.sync(own), Errno::IO);
}

TEST(PowerCutHistories, Y14ALossIsFoundAfterMoreChangesThanAMountRemembers) {
  CutHistory c;
  auto many = c.directory("many");
  auto creating = [](Vfs& vfs, InodeId parent) -> Task<bool> {
    for (int i = 0; i < 17'000; ++i) {
      auto made = co_await vfs.mknod(parent, std::to_string(i), schema::Kind::FIFO, 0644, 0, {});
      KJ_REQUIRE(made.ok());
    }
    co_return true;
  };
  c.get<bool>(creating(c.vfs(0), many), 600'000);
  c.markNames();
  c.directory("new", many);
  c.cutNamesAndEndSession();
  EXPECT_EQ(c.sync(many), Errno::IO);
}

TEST(PowerCutHistories, Y14ASaveDoesNotPutAnOlderDraftInPlace) {
  CutHistory c;
  c.synced("paper", "ppp");
  c.synced("draft", "");
  c.markNames();
  ASSERT_EQ(c.get(c.vfs(0).unlink(kRootInode, "draft", {})), Errno::OK);
  c.makeWritten("draft", "nn");
  c.cutNamesAndEndSession();
  c.pass(5'000);
  EXPECT_EQ(c.get(c.vfs(0).rename(kRootInode, "draft", kRootInode, "paper", 0, {})), Errno::IO);
  EXPECT_EQ(c.runs(1, "paper"), "3p");

  ASSERT_EQ(c.get(c.vfs(0).unlink(kRootInode, "draft", {})), Errno::OK);
  c.makeWritten("draft", "nn");
  EXPECT_EQ(c.get(c.vfs(0).rename(kRootInode, "draft", kRootInode, "paper", 0, {})), Errno::OK);
  EXPECT_EQ(c.runs(1, "paper"), "2n");
}

}  // namespace
}  // namespace dfs
