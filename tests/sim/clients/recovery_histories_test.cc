// Histories of a client that returns after its session has ended (S8, D5), and of write errors (Y11). Client 0 is the one that leaves.

#include "fuse-client/vfs/quotas.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

struct Returning : History {
  InodeId home;  // owned by client 0

  explicit Returning(uint32_t format = kNameStoreFormat)
      : History({.stores = 2, .clients = 2, .replicas = 2, .delaysNames = true}, false) {
    createWithFormat(format);
    home = get(vfs(0).mkdir(kRootInode, "home", 0755, {}))->ino;
    pass(3000);
    saved("first", "fetches inode numbers, and hears that the stores have room");
  }
  Vfs::Created written(const std::string& name, const std::string& text, uint32_t i = 0) {
    auto made = *get(vfs(i).create(home, name, 0644, O_RDWR | O_CREAT, {}));
    KJ_REQUIRE(write(i, made.opened.handle, text) == Errno::OK);
    return made;
  }
  Vfs::Created saved(const std::string& name, const std::string& text) {
    auto made = written(name, text);
    KJ_REQUIRE(sync(made) == Errno::OK);
    return made;
  }
  kj::Promise<Outcome<uint32_t>> appending(FileHandle handle, const std::string& text,
                                           uint32_t i = 0) {
    return vfs(i).write(handle, 0, kj::heapArray(kj::StringPtr(text.c_str()).asBytes()),
                        {.append = true}, nullptr);
  }
  Errno append(const Vfs::Created& file, const std::string& text) {
    return get(appending(file.opened.handle, text)).err();
  }
  Errno sync(const Vfs::Created& file) {
    return get(vfs(0).fsync(file.attr.ino, false, file.opened.handle));
  }
  Errno flock(uint32_t i, FileHandle handle, LockKind kind) {
    return get(
        vfs(i).lock(handle, {InodeId(), 1, LockSpace::FLOCK, kind, {}}, true, kj::NEVER_DONE));
  }
  void chmod(uint32_t i, InodeId ino, uint32_t mode) {
    SetAttr set;
    set.mode = true;
    set.to.mode = mode;
    KJ_REQUIRE(get(vfs(i).setattr(ino, set, nullptr, {})).ok());
  }

  void leave() {
    isolate(clientName(0));
    KJ_REQUIRE(get(vfs(1).getattr(home)).ok());
    pass(15'000);  // the blocks that it had not published are deleted
  }
  void comeBack() {
    unisolate(clientName(0));
    pass(15'000);
  }

  void expectWhileComingBack(InodeId directory, const std::string& name, Errno expected) {
    // Begins a lookup in each of the first milliseconds of the new session.
    unisolate(clientName(0));
    std::vector<kj::Promise<Outcome<Attr>>> lookups;
    for (int ms = 0; ms < 30'000 && lookups.size() < 50; ++ms) {
      pass(1);
      if (statistics(0)["name"]["attached"] == true)
        lookups.push_back(vfs(0).lookup(directory, name).eagerlyEvaluate(nullptr));
    }
    ASSERT_EQ(lookups.size(), 50U);
    for (auto& lookup : lookups) EXPECT_EQ(get(kj::mv(lookup)).err(), expected);
  }
  void makeLinks(InodeId directory, int count) {
    for (int n = 0; n < count; ++n)
      KJ_REQUIRE(get(vfs(0).symlink(directory, std::to_string(n), "target", {})).ok());
  }

  // As the other client sees it.
  Outcome<Attr> look(const std::string& name) { return get(vfs(1).lookup(home, name)); }
  FileHandle other(InodeId ino) { return get(vfs(1).open(ino, O_RDWR, {}))->handle; }
  std::string text(Outcome<Attr> file) { return file.ok() ? read(1, other(file->ino)) : "absent"; }
  std::string text(const std::string& name) { return text(look(name)); }
  Outcome<Attr> copyOf(const std::string& name) {
    auto list = get(vfs(1).readdir(home, *get(vfs(1).opendir(home)), 0, 100, false));
    for (auto& entry : *list) {
      if (entry.name.starts_with(name + ".recovered-")) return look(entry.name);
    }
    return Errno::NO_ENT;
  }
};

TEST(RecoveryHistories, Q5ScatteredWritesThatExceedAQuotaAreKeptAsAList) {
  Returning c;
  auto image = c.saved("image", "old");
  std::string expected;
  for (uint64_t offset = kBlockBytes - 1; offset < uint64_t{6} * kBlockBytes;
       offset += kBlockBytes) {
    auto data = kj::heapArray(kj::StringPtr("x").asBytes());
    ASSERT_TRUE(c.get(c.vfs(0).write(image.opened.handle, offset, kj::mv(data), {}, nullptr)).ok());
    expected += "data " + std::to_string(offset) + " 1\nx";
  }
  c.leave();
  ASSERT_EQ(c.write(1, c.other(image.attr.ino), "new"), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(1).quotas().set(c.home, {1}, {})), Errno::OK);
  c.comeBack();
  EXPECT_EQ(c.text(c.copyOf("image.writes")), expected);
  EXPECT_FALSE(c.copyOf("image").ok());
}

TEST(RecoveryHistories, WritesThatNobodyOvertookAreCommitted) {
  for (int variant = 0; variant < 4; ++variant) {
    SCOPED_TRACE(variant);
    Returning c;
    auto log = c.saved("log", "one ");
    auto table = c.saved("table", "aaaa");
    auto paper = c.saved("paper", "the old text");
    auto again = c.get(c.vfs(0).open(paper.attr.ino, O_RDWR | O_TRUNC, {}))->handle;
    if (variant % 2 == 0) c.isolate(c.clientName(0));  // nothing of what follows is sent
    EXPECT_EQ(c.write(0, again, "new"), Errno::OK);
    EXPECT_EQ(c.append(log, "two "), Errno::OK);
    EXPECT_EQ(c.write(0, table.opened.handle, "bb"), Errno::OK);
    auto fresh = c.written("tmp", "fresh");
    EXPECT_EQ(c.get(c.vfs(0).rename(c.home, "tmp", c.home, "fresh", 0, {})), Errno::OK);
    c.chmod(0, fresh.attr.ino, 0600);
    c.pass(2000);
    c.leave();
    EXPECT_EQ(c.text("log"), "one ");
    c.chmod(1, log.attr.ino, 0640);
    if (variant >= 2) {
      c.killNames();  // it forgets who wrote last
      c.startNames();
    }
    c.comeBack();
    EXPECT_EQ(c.text("paper"), "new");
    EXPECT_EQ(c.text("table"), "bbaa");
    EXPECT_EQ(c.text("fresh"), "fresh");
    EXPECT_EQ(c.look("fresh")->mode, 0600u);
    EXPECT_EQ(c.look("fresh")->ino, fresh.attr.ino);
    EXPECT_EQ(c.append(log, "three"), Errno::OK);
    EXPECT_EQ(c.text("log"), "one two three");
    EXPECT_EQ(c.get(c.vfs(0).fsync(kRootInode, false)), Errno::OK);
    EXPECT_EQ(c.fsck(), std::vector<std::string>());
  }
}

TEST(RecoveryHistories, CallsInProgressGoOnAndHappenOnce) {
  Returning c;
  c.saved("paper", "old");
  auto log = c.saved("log", "0");
  auto synced = c.written("synced", "text");
  c.written("tmp", "new");
  c.pass(2500);  // from now on writers wait for the stores
  c.isolate(c.clientName(0));
  auto first = c.appending(log.opened.handle, "1");
  auto second = c.appending(log.opened.handle, "2");
  auto syncing = c.vfs(0).fsync(synced.attr.ino, false, synced.opened.handle);
  auto renaming = c.vfs(0).rename(c.home, "tmp", c.home, "paper", 0, {});
  c.leave();
  c.comeBack();
  EXPECT_TRUE(c.get(kj::mv(first)).ok());
  EXPECT_TRUE(c.get(kj::mv(second)).ok());
  EXPECT_EQ(c.get(kj::mv(syncing)), Errno::OK);
  EXPECT_EQ(c.get(kj::mv(renaming)), Errno::OK);
  EXPECT_EQ(c.text("log") + c.text("synced") + c.text("paper"), "012textnew");
}

TEST(RecoveryHistories, HolesAndAllocationsKeepTheirOrder) {
  Returning c;
  auto file = c.written("f", "abcdef");
  EXPECT_EQ(c.get(c.vfs(0).fallocate(file.opened.handle, SpaceChange::PUNCH, 1, 2, true, nullptr)),
            Errno::OK);
  EXPECT_EQ(
      c.get(c.vfs(0).fallocate(file.opened.handle, SpaceChange::ALLOCATE, 0, 8, false, nullptr)),
      Errno::OK);
  EXPECT_EQ(c.write(0, file.opened.handle, "AB"), Errno::OK);
  c.leave();
  c.comeBack();
  EXPECT_EQ(c.text("f"), std::string("AB\0def\0\0", 8));
}

TEST(RecoveryHistories, AConflictLeavesACopyAndAnErrorThatOnlyFsyncClears) {
  Returning c;
  auto log = c.saved("log", "one ");
  EXPECT_EQ(c.append(log, "mine"), Errno::OK);
  c.leave();
  EXPECT_TRUE(c.get(c.appending(c.other(log.attr.ino), "theirs", 1)).ok());
  c.chmod(1, log.attr.ino, 0660);
  c.comeBack();
  EXPECT_EQ(c.text("log"), "one theirs");
  EXPECT_EQ(c.text(c.copyOf("log")), "one mine");
  EXPECT_EQ(c.copyOf("log")->mode, 0640u);

  auto handle = log.opened.handle;
  for (int child = 0; child < 2; ++child) EXPECT_EQ(c.get(c.vfs(0).flush(handle)), Errno::IO);
  auto later = c.get(c.vfs(0).open(log.attr.ino, O_RDWR, {}))->handle;
  EXPECT_EQ(c.get(c.vfs(0).fsync(log.attr.ino, false, later)), Errno::IO);
  EXPECT_EQ(c.append(log, "!"), Errno::IO);
  EXPECT_EQ(c.get(c.vfs(0).fallocate(handle, SpaceChange::ALLOCATE, 0, 99, false, nullptr)),
            Errno::IO);
  EXPECT_EQ(c.sync(log), Errno::IO);
  EXPECT_EQ(c.append(log, "!"), Errno::OK);
  EXPECT_EQ(c.sync(log), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(0).flush(handle)), Errno::OK);
}

TEST(RecoveryHistories, AChangeThatKeepsSizeAndTimeIsAConflictToo) {
  for (bool restarts : {false, true}) {
    Returning c;
    auto file = c.saved("f", "aaaa");
    EXPECT_EQ(c.write(0, file.opened.handle, "bbbb"), Errno::OK);
    c.leave();
    SetAttr times;
    times.mtime = true;
    times.to = *c.look("f");
    EXPECT_EQ(c.write(1, c.other(file.attr.ino), "cccc"), Errno::OK);
    EXPECT_TRUE(c.get(c.vfs(1).setattr(file.attr.ino, times, nullptr, {})).ok());
    if (restarts) {
      c.killNames();  // it forgets who wrote last
      c.startNames();
    }
    c.comeBack();
    EXPECT_EQ(c.text("f") + c.text(c.copyOf("f")), "ccccbbbb") << restarts;
  }
}

TEST(RecoveryHistories, UnsentNamesGiveWayToLaterWork) {
  for (uint32_t format : {kNameStoreFormat, kServedFormatMin}) {
    Returning c(format);
    auto kept = c.saved("kept", "old");
    EXPECT_TRUE(c.get(c.vfs(0).lookup(c.home, "kept")).ok());
    c.isolate(c.clientName(0));
    c.written("taken", "mine");
    EXPECT_EQ(c.get(c.vfs(0).unlink(c.home, "kept", {})), Errno::OK);
    c.leave();
    c.written("taken", "theirs", 1);
    EXPECT_EQ(c.write(1, c.other(kept.attr.ino), "new"), Errno::OK);
    c.comeBack();
    EXPECT_EQ(c.text("kept") + c.text("taken") + c.text(c.copyOf("taken")), "newtheirsmine");
    EXPECT_EQ(c.copyOf("taken")->mode, 0600u);
    EXPECT_EQ(c.get(c.vfs(0).fsync(c.home, false)), Errno::IO);
    EXPECT_EQ(c.get(c.vfs(0).fsync(c.home, false)), Errno::OK);
  }
}

TEST(RecoveryHistories, D5AFileWhoseTemporaryNameIsTakenKeepsItsMode) {
  for (uint32_t format : {kNameStoreFormat, kServedFormatMin}) {
    Returning c(format);
    c.isolate(c.clientName(0));
    ASSERT_TRUE(c.get(c.vfs(0).create(c.home, "tmp", 0644, O_RDWR | O_CREAT, {})).ok());
    ASSERT_EQ(c.get(c.vfs(0).rename(c.home, "tmp", c.home, "final", 0, {})), Errno::OK);
    c.leave();
    c.written("tmp", "theirs", 1);
    c.comeBack();
    EXPECT_EQ(c.look("final")->mode, 0644U);
    EXPECT_EQ(c.text("tmp") + c.text(c.copyOf("tmp")), "theirsabsent");
    EXPECT_EQ(c.get(c.vfs(0).fsync(c.home, false)), Errno::OK);
  }
}

TEST(RecoveryHistories, D5ADirectoryWhoseTemporaryNameIsTakenKeepsItsSetGroupId) {
  Returning c;
  Caller outsider{.uid = 1500, .gid = 1500};
  c.chmod(0, c.home, 02777);
  c.saved("second", "commits the mode");
  c.isolate(c.clientName(0));
  ASSERT_EQ(c.get(c.vfs(0).mkdir(c.home, "tmp", 0755, outsider))->mode, 02755U);
  ASSERT_EQ(c.get(c.vfs(0).rename(c.home, "tmp", c.home, "final", 0, outsider)), Errno::OK);
  c.leave();
  c.written("tmp", "theirs", 1);
  c.comeBack();
  EXPECT_EQ(c.look("final")->mode, 02755U);
  EXPECT_EQ(c.get(c.vfs(0).fsync(c.home, false)), Errno::OK);
}

TEST(RecoveryHistories, D5NewFilesAppearUnderTheirFinalNamesOnly) {
  Returning c;
  c.isolate(c.clientName(0));
  auto made = c.written("tmp", "mine");
  c.chmod(0, made.attr.ino, 0640);
  auto directory = c.get(c.vfs(0).mkdir(c.home, "d.tmp", 0755, {}))->ino;
  ASSERT_EQ(c.get(c.vfs(0).rename(c.home, "tmp", directory, "final", 0, {})), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).rename(c.home, "d.tmp", c.home, "d", 0, {})), Errno::OK);
  c.written("scratch", "");
  ASSERT_EQ(c.get(c.vfs(0).unlink(c.home, "scratch", {})), Errno::OK);
  c.leave();
  for (const auto* name : {"tmp", "d.tmp", "scratch"}) c.written(name, "theirs", 1);
  c.comeBack();
  auto file = c.get(c.vfs(1).lookup(c.look("d")->ino, "final"));
  EXPECT_EQ(c.text(file), "mine");
  EXPECT_EQ(file->mode, 0640U);
  EXPECT_EQ(c.text("tmp") + c.text("d.tmp") + c.text("scratch"), "theirstheirstheirs");
  EXPECT_EQ(c.get(c.vfs(0).fsync(c.home, false)), Errno::OK);
}

TEST(RecoveryHistories, D5AnUnsentRemovalSparesAFileThatOthersHaveOnlyOpened) {
  Returning c;
  auto log = c.saved("log", "old");
  c.isolate(c.clientName(0));
  ASSERT_EQ(c.get(c.vfs(0).unlink(c.home, "log", {})), Errno::OK);
  c.leave();
  auto theirs = c.other(log.attr.ino);
  c.comeBack();
  ASSERT_EQ(c.write(1, theirs, "new"), Errno::OK);
  EXPECT_EQ(c.text("log"), "new");
  EXPECT_EQ(c.get(c.vfs(0).fsync(c.home, false)), Errno::IO);
}

TEST(RecoveryHistories, D5ASaveWithABackupLeavesTheOldFileAndAPrivateCopy) {
  Returning c;
  c.written("paper", "old");
  c.pass(6'000);
  c.world.network.cut(c.clientName(0), "names");
  ASSERT_EQ(c.get(c.vfs(0).rename(c.home, "paper", c.home, "paper~", 0, {})), Errno::OK);
  c.chmod(0, c.written("paper", "new").attr.ino, 0664);
  ASSERT_EQ(c.get(c.vfs(0).unlink(c.home, "paper~", {})), Errno::OK);
  c.leave();
  c.comeBack();
  EXPECT_EQ(c.text("paper") + c.text(c.copyOf("paper")) + c.text("paper~"), "oldnewabsent");
  EXPECT_EQ(c.copyOf("paper")->mode, 0600U);
  // The program takes that name for its own file's.
  EXPECT_EQ(c.get(c.vfs(0).rename(c.home, "paper", c.home, "first", 0, {})), Errno::IO);
}

TEST(RecoveryHistories, D5WhatWasMeantForAPrivateDirectoryIsNotShownInTheOldOne) {
  Returning c;
  auto closed = c.get(c.vfs(0).mkdir(c.home, "closed", 0700, {}))->ino;
  auto file = c.written("f", "public");
  c.chmod(0, file.attr.ino, 0640);
  c.pass(6'000);
  c.world.network.cut(c.clientName(0), "names");
  ASSERT_EQ(c.get(c.vfs(0).rename(c.home, "f", closed, "f", 0, {})), Errno::OK);
  c.chmod(0, file.attr.ino, 0666);
  ASSERT_EQ(c.append(file, " secret"), Errno::OK);
  c.leave();
  c.comeBack();
  EXPECT_EQ(c.text("f"), "public");
  EXPECT_EQ(c.look("f")->mode, 0640U);
  c.home = closed;
  EXPECT_EQ(c.text(c.copyOf("f")), "public secret");
}

TEST(RecoveryHistories, D5AnUnansweredCreationDoesNotUndoARemoval) {
  Returning c;
  c.world.network.cut("names", c.clientName(0));
  c.written("job", "");
  c.pass(100);
  c.leave();
  ASSERT_EQ(c.get(c.vfs(1).unlink(c.home, "job", {})), Errno::OK);
  c.pass(10'000);  // until the inode is freed
  c.comeBack();
  EXPECT_EQ(c.text("job"), "absent");
}

TEST(RecoveryHistories, D5NoStateBetweenTwoStepsOfAReplayIsShown) {
  Returning c;
  c.isolate(c.clientName(0));
  auto directory = c.get(c.vfs(0).mkdir(c.home, "new", 0755, {}))->ino;
  c.makeLinks(directory, 20);
  c.leave();
  c.expectWhileComingBack(directory, "19", Errno::OK);
}

TEST(RecoveryHistories, D5AListingThatOvertakesTheReplayHidesNoNewName) {
  Returning c;
  auto handle = *c.get(c.vfs(0).opendir(c.home));
  c.isolate(c.clientName(0));
  auto listing = c.vfs(0).readdir(c.home, handle, 2, 100, true).eagerlyEvaluate(nullptr);
  c.pass(1);
  c.makeLinks(c.home, 20);
  c.leave();
  c.expectWhileComingBack(c.home, "19", Errno::OK);
  EXPECT_TRUE(c.get(kj::mv(listing)).ok());
}

TEST(RecoveryHistories, X2AnUnsentRemovalSparesAnOverwriteThatOnlyFdatasyncHasSaved) {
  Returning c;
  auto table = c.saved("table", "old");
  c.isolate(c.clientName(0));
  EXPECT_EQ(c.get(c.vfs(0).unlink(c.home, "table", {})), Errno::OK);
  c.leave();
  auto theirs = c.other(table.attr.ino);
  ASSERT_EQ(c.get(c.vfs(1).fallocate(theirs, SpaceChange::ALLOCATE, 0, 3, true, nullptr)),
            Errno::OK);
  ASSERT_EQ(c.get(c.vfs(1).fsync(table.attr.ino, false, theirs)), Errno::OK);
  ASSERT_EQ(c.write(1, theirs, "new"), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(1).fsync(table.attr.ino, true, theirs)), Errno::OK);
  c.killClient(1);
  c.startClient(1);
  c.comeBack();
  EXPECT_EQ(c.text("table"), "new");
}

TEST(RecoveryHistories, D5ADroppedChmodStillProtectsTheDataBehindIt) {
  for (bool othersChmod : {false, true}) {
    Returning c;
    auto file = c.saved("f", "public");
    c.isolate(c.clientName(0));
    c.chmod(0, file.attr.ino, 0600);
    EXPECT_EQ(c.append(file, " secret"), Errno::OK);
    c.leave();
    if (othersChmod) c.chmod(1, file.attr.ino, 0664);
    ASSERT_TRUE(c.get(c.vfs(1).link(file.attr.ino, c.home, "link", {})).ok());
    c.comeBack();
    EXPECT_EQ(c.look("f")->mode, othersChmod ? 0664u : 0600u);
    EXPECT_EQ(c.text("f"), othersChmod ? "public" : "public secret");
    if (!othersChmod) continue;
    EXPECT_EQ(c.text(c.copyOf("f")), "public secret");
    EXPECT_EQ(c.copyOf("f")->mode, 0600u);
  }
}

TEST(RecoveryHistories, D5ADroppedChmodLeavesNoModeThatWasOnlyPassing) {
  Returning c;
  c.isolate(c.clientName(0));
  for (uint32_t mode : {0700, 0750}) c.chmod(0, c.home, mode);
  c.leave();
  c.written("new", "theirs", 1);
  c.comeBack();
  EXPECT_EQ(c.get(c.vfs(1).getattr(c.home))->mode, 0750u);
}

TEST(RecoveryHistories, X2AFileThatWasReplacedIsSparedWithAndWithoutALease) {
  Returning c;
  for (uint32_t client : {0, 1}) {
    auto seen = c.written("f", "").attr;
    ASSERT_EQ(c.get(c.vfs(0).unlink(c.home, "f", {})), Errno::OK);
    auto newer = c.written("f", "").attr;
    EXPECT_EQ(c.get(c.vfs(client).unlink(c.home, "f", {}, {{seen.ino}})), Errno::CHANGED);
    EXPECT_EQ(c.get(c.vfs(client).unlink(c.home, "f", {}, {{newer.ino}})), Errno::OK);
  }
}

TEST(RecoveryHistories, D5AnUnsentRenameReplacesNothingAndLeavesItsFileBesideTheTarget) {
  for (bool changed : {false, true}) {
    Returning c;
    auto old = c.saved("f", "old");
    c.written("new", "mine");
    c.pass(6'000);  // until it is published; after an fsync the rename would wait
    c.isolate(c.clientName(0));
    EXPECT_EQ(c.get(c.vfs(0).rename(c.home, "new", c.home, "f", 0, {}), 10), Errno::OK);
    c.leave();
    if (changed) EXPECT_EQ(c.write(1, c.other(old.attr.ino), "theirs"), Errno::OK);
    c.comeBack();
    EXPECT_EQ(c.get(c.vfs(0).fsync(c.home, false)), Errno::IO);
    EXPECT_EQ(c.text("f"), changed ? "theirs" : "old");
    EXPECT_EQ(c.text("new") + c.text(c.copyOf("f")), "minemine");
    EXPECT_EQ(c.write(0, c.get(c.vfs(0).open(c.look("new")->ino, O_RDWR, {}))->handle, "next"),
              Errno::OK);
    EXPECT_EQ(c.text(c.copyOf("f")), "mine");
  }
}

TEST(RecoveryHistories, D5ADroppedRemovalKeepsWhatWasWrittenBeforeItAndNothingAfter) {
  for (bool writesAfter : {false, true}) {
    Returning c;
    auto file = c.written("f", "old");
    c.pass(6'000);
    c.world.network.cut(c.clientName(0), "names");
    ASSERT_EQ(c.append(file, " closed"), Errno::OK);
    ASSERT_EQ(c.get(c.vfs(0).unlink(c.home, "f", {})), Errno::OK);
    if (writesAfter) ASSERT_EQ(c.append(file, " secret"), Errno::OK);
    c.leave();
    c.comeBack();
    EXPECT_EQ(c.text("f"), writesAfter ? "old" : "old closed");
  }
}

TEST(RecoveryHistories, TheRenameOfASyncedFileSucceedsOnlyIfItHappens) {
  enum How { FSYNC, O_SYNC_WRITE, LONG_AGO };
  for (auto how : {FSYNC, O_SYNC_WRITE, LONG_AGO}) {
    Returning c;
    auto made = c.written("new", "");
    auto data = kj::heapArray<kj::byte>(asBytes("mine"));
    WriteHow write{.durable = how == O_SYNC_WRITE};
    ASSERT_TRUE(c.get(c.vfs(0).write(made.opened.handle, 0, kj::mv(data), write, nullptr)).ok());
    if (how != O_SYNC_WRITE) ASSERT_EQ(c.sync(made), Errno::OK);
    ASSERT_EQ(c.get(c.vfs(0).release(made.opened.handle)), Errno::OK);
    for (int i = 0; how == LONG_AGO && i < 4; ++i) {
      c.written("busy" + std::to_string(i), "x");
      c.pass(8'500);
    }
    auto old = c.saved("f", "old");
    c.isolate(c.clientName(0));
    auto renamed = c.vfs(0).rename(c.home, "new", c.home, "f", 0, {}).eagerlyEvaluate(nullptr);
    c.leave();
    EXPECT_FALSE(renamed.poll(c.world.scope)) << how;
    c.chmod(1, old.attr.ino, 0600);
    c.comeBack();
    EXPECT_EQ(c.get(kj::mv(renamed)), Errno::IO) << how;
    EXPECT_EQ(c.text("f") + c.text("new"), "oldmine") << how;
  }
}

TEST(RecoveryHistories, ACopyOutlivesItsDirectoryButNotItsWritersRemoval) {
  Returning c;
  c.written("f", "mine");
  c.written("scratch", "unwanted");
  EXPECT_EQ(c.get(c.vfs(0).unlink(c.home, "scratch", {})), Errno::OK);
  c.pass(500);
  c.leave();
  for (auto name : {"f", "first"}) EXPECT_EQ(c.get(c.vfs(1).unlink(c.home, name, {})), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(1).rmdir(kRootInode, "home", {})), Errno::OK);
  c.comeBack();
  auto directory = c.get(c.vfs(1).lookup(kRootInode, "recovered-0"));
  EXPECT_EQ(directory->mode, 0700u);
  c.home = directory->ino;
  EXPECT_EQ(c.text(c.copyOf("f")), "mine");
  EXPECT_FALSE(c.copyOf("scratch").ok());
}

TEST(RecoveryHistories, WorkUnderALockAppearsOnlyIfTheLockHasNotPassedOn) {
  for (int variant = 0; variant < 3; ++variant) {
    SCOPED_TRACE(variant);
    bool passes = variant > 0, released = variant == 2;
    Returning c;
    auto lock = c.saved("lock", "");
    auto data = c.saved("data", "old ");
    c.written("before", "unlocked");
    c.pass(10);
    EXPECT_EQ(c.flock(0, lock.opened.handle, LockKind::WRITE), Errno::OK);
    EXPECT_EQ(c.append(data, "new"), Errno::OK);
    if (!released) c.isolate(c.clientName(0));
    c.written("result", "done");
    if (released) {
      EXPECT_EQ(c.flock(0, lock.opened.handle, LockKind::NONE), Errno::OK);
    }
    c.leave();
    auto result = c.text("result");
    if (passes) {
      auto theirs = c.other(lock.attr.ino);
      for (auto kind : {LockKind::WRITE, LockKind::NONE})
        EXPECT_EQ(c.flock(1, theirs, kind), Errno::OK);
    }
    c.comeBack();
    EXPECT_EQ(c.text("before"), "unlocked");
    EXPECT_EQ(c.text("data"), passes ? "old " : "old new");
    EXPECT_EQ(c.text("result"), passes ? result : "done");
    EXPECT_EQ(c.text(c.copyOf("result")), passes ? "done" : "absent");
    EXPECT_EQ(c.sync(data), passes ? Errno::IO : Errno::OK);
  }
}

TEST(RecoveryHistories, AWalDatabasePassesOnWithTheSessionAndItsLogIsFenced) {
  Returning c;
  auto db = c.saved("db", "");
  auto shm = c.saved("db-shm", "");
  auto wal = c.saved("db-wal", "");
  auto share = [&c](uint32_t i, FileHandle handle, LockSpan span) {
    return c.get(c.vfs(i).lock(handle, {InodeId(), 1, LockSpace::POSIX, LockKind::READ, span},
                               false, kj::NEVER_DONE));
  };
  EXPECT_EQ(share(0, db.opened.handle, {0x40000002, 0x400001ff}), Errno::OK);
  EXPECT_EQ(share(0, shm.opened.handle, {128, 128}), Errno::OK);
  EXPECT_EQ(share(1, c.other(db.attr.ino), {0x40000000, 0x40000000}), Errno::AGAIN);
  EXPECT_EQ(share(1, c.other(shm.attr.ino), {128, 128}), Errno::AGAIN);
  c.leave();
  EXPECT_EQ(share(1, c.other(shm.attr.ino), {128, 128}), Errno::OK);
  c.comeBack();
  EXPECT_EQ(c.append(wal, "a late frame"), Errno::IO);
}

}  // namespace
}  // namespace dfs
