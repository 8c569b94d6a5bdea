// Histories of names that a client answers before the name server has them (D).

#include "fuse-client/vfs/past.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

struct Ahead : History {
  InodeId own;

  explicit Ahead(bool recoversWork = true)
      : History({.stores = 2,
                 .clients = 2,
                 .replicas = 2,
                 .delaysNames = true,
                 .recoversWork = recoversWork}) {
    own = directory(0, kRootInode, "own");
    pass(3000);  // the renewal that tells whether there is room
    (void)directory(0, own, "first");  // has the numbers of new inodes fetched
    pass(100);
  }
  InodeId directory(uint32_t i, InodeId parent, const std::string& name) {
    auto made = get(vfs(i).mkdir(parent, name, 0755, {}));
    KJ_REQUIRE(made.ok(), nameOf(made.err()));
    return made->ino;
  }
  Vfs::Created written(const std::string& name, std::string text) {
    auto made = get(vfs(0).create(own, name, 0640, O_RDWR | O_CREAT, {}));
    KJ_REQUIRE(made.ok() && write(0, made->opened.handle, kj::mv(text)) == Errno::OK);
    return *made;
  }
  bool atOnce(const std::string& name, InodeId parent) {
    auto asked = vfs(0).mkdir(parent, name, 0755, {});
    bool done = asked.poll(world.scope);
    return get(kj::mv(asked)).ok() && done;
  }
  bool atOnce(const std::string& name) { return atOnce(name, own); }
  Outcome<Attr> look(uint32_t i, InodeId parent, const std::string& name) { return get(vfs(i).lookup(parent, name)); }
  size_t thereOf(const std::vector<std::string>& names) {
    // Fails unless they are the first ones.
    size_t there = 0;
    while (there < names.size() && look(1, own, names[there]).ok()) ++there;
    for (size_t i = there; i < names.size(); ++i) EXPECT_FALSE(look(1, own, names[i]).ok()) << "a hole, then " << names[i];
    return there;
  }
  std::vector<std::string> makeSome(const char* prefix, int count) {
    std::vector<std::string> names;
    for (int i = 0; i < count; ++i) {
      names.push_back(prefix + std::to_string(i));
      EXPECT_TRUE(atOnce(names.back())) << names.back();
    }
    return names;
  }
  void expectNoContradiction() {
    for (uint32_t i = 0; i < clients(); ++i) {
      EXPECT_NE(vfs(i).describe().find("\"contradicted\":0"), std::string::npos) << vfs(i).describe();
    }
  }
};

TEST(AheadHistories, P7AQueuedRemovalPrecedesAnotherMountsOpeningOfAnAncestor) {
  for (bool moves : {false, true}) {
    Ahead c;
    ASSERT_TRUE(c.get(c.vfs(1).past().keep(kRootInode, {7, 0}, {})).ok());
    auto top = c.directory(0, c.own, "top"), inner = c.directory(0, top, "inner");
    ASSERT_TRUE(c.get(c.vfs(0).symlink(inner, "secret", "text", {})).ok());
    ASSERT_TRUE(c.look(1, c.look(1, kRootInode, "own")->ino, "top").ok());
    auto chmod = [&](uint32_t mode) {
      return c
          .get(c.vfs(1).setattr(moves ? c.own : top, {.mode = true, .to = {.mode = mode}}, nullptr,
                                {}))
          .err();
    };
    ASSERT_EQ(chmod(0700), Errno::OK);
    c.pass(200);
    auto removed = c.vfs(0).unlink(inner, "secret", {});
    ASSERT_TRUE(removed.poll(c.world.scope)) << "the removal is not queued";
    ASSERT_EQ(moves ? c.get(c.vfs(1).rename(c.own, "top", kRootInode, "top", 0, {})) : chmod(0755),
              Errno::OK);
    auto opened = c.get(c.vfs(1).getattr(top))->ctime;
    auto trash = c.get(c.vfs(1).past().deleted({top, "", {}}, true, ""));
    EXPECT_TRUE(trash->entries.at(0).until < opened) << moves;
  }
}

TEST(AheadHistories, WhatOneIsToldAtOnceAllSeeNext) {
  Ahead c;
  EXPECT_TRUE(c.atOnce("a"));
  auto a = c.look(0, c.own, "a");
  EXPECT_TRUE(c.atOnce("b", a->ino)) << "a directory that the name server does not know yet";
  auto made = c.get(c.vfs(0).create(a->ino, "f", 0640, O_RDWR | O_CREAT, {}));
  ASSERT_TRUE(made.ok());
  SetAttr mode;
  mode.mode = true;
  mode.to.mode = 0600;
  ASSERT_TRUE(c.get(c.vfs(0).setattr(made->attr.ino, mode, nullptr, {})).ok());

  auto seen = c.look(1, c.own, "a");
  ASSERT_TRUE(seen.ok());
  EXPECT_EQ(seen->nlink, 3u);
  EXPECT_TRUE(c.look(1, a->ino, "b").ok());
  EXPECT_EQ(c.look(1, a->ino, "f")->mode, 0600u);
  auto mine = c.look(0, c.own, "a");
  EXPECT_EQ(mine->mtime, seen->mtime);
  EXPECT_EQ(mine->ctime, seen->ctime);

  // Theirs too, from now on.
  EXPECT_FALSE(c.atOnce("c"));
  EXPECT_EQ(c.get(c.vfs(1).unlink(a->ino, "f", {})), Errno::OK);
  EXPECT_EQ(c.look(0, a->ino, "f").err(), Errno::NO_ENT);
  c.expectNoContradiction();
}

TEST(AheadHistories, WhatGoesAtOnceIsGoneForAll) {
  Ahead c;
  auto& vfs = c.vfs(0);
  auto doneAtOnce = [&c](kj::Promise<Errno> asked) {
    EXPECT_TRUE(asked.poll(c.world.scope));
    return c.get(kj::mv(asked));
  };
  c.makeSome("n", 3);
  auto n0 = c.look(0, c.own, "n0"), n1 = c.look(0, c.own, "n1");
  EXPECT_TRUE(c.atOnce("inner", n0->ino));
  EXPECT_EQ(doneAtOnce(vfs.rmdir(n0->ino, "inner", {})), Errno::OK);
  EXPECT_EQ(doneAtOnce(vfs.rmdir(c.own, "n0", {})), Errno::OK);
  EXPECT_EQ(doneAtOnce(vfs.rename(c.own, "n1", c.own, "moved", 0, {})), Errno::OK);
  EXPECT_EQ(c.look(0, c.own, "n0").err(), Errno::NO_ENT);
  EXPECT_TRUE(c.atOnce("n0")) << "the name is free again";
  EXPECT_EQ(doneAtOnce(vfs.rename(c.own, "n0", c.own, "n3", 0, {})), Errno::OK);
  auto mine = c.get(vfs.getattr(c.own));
  EXPECT_TRUE(c.atOnce("inner", n1->ino));
  EXPECT_EQ(c.get(vfs.rmdir(c.own, "moved", {})), Errno::NOT_EMPTY);

  EXPECT_EQ(c.look(1, c.own, "n0").err(), Errno::NO_ENT);
  EXPECT_EQ(c.look(1, c.own, "n1").err(), Errno::NO_ENT);
  EXPECT_EQ(c.look(1, c.own, "moved")->ino, n1->ino);
  EXPECT_TRUE(c.look(1, c.own, "n3").ok());
  auto theirs = c.get(c.vfs(1).getattr(c.own));
  EXPECT_EQ(mine->nlink, theirs->nlink);
  EXPECT_EQ(mine->mtime, theirs->mtime);
  c.expectNoContradiction();
}

TEST(AheadHistories, AKilledClientLosesOnlyTheLastThatItHadNotSynced) {
  Ahead c;
  auto before = c.makeSome("before", 20);
  ASSERT_EQ(c.get(c.vfs(0).fsync(c.own, false)), Errno::OK);
  auto after = c.makeSome("after", 20);
  c.killClient(0);
  EXPECT_EQ(c.thereOf(before), before.size());
  EXPECT_LT(c.thereOf(after), after.size()) << "the test shows nothing";
}

TEST(AheadHistories, ASyncedFileIsFoundByTheNameThatItWasGivenThen) {
  Ahead c;
  auto made = c.written("f.new", "saved");
  ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).release(made.opened.handle)), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).rename(c.own, "f.new", c.own, "f", 0, {})), Errno::OK);
  c.killClient(0);
  EXPECT_TRUE(c.look(1, c.own, "f").ok());
}

TEST(AheadHistories, SyncedBytesAreNotThereWithoutTheNamesThatCameBefore) {
  Ahead c;
  auto made = c.written("f", "one");
  ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
  EXPECT_TRUE(c.atOnce("before"));
  ASSERT_EQ(c.write(0, made.opened.handle, "two"), Errno::OK);  // in place
  c.killNames();
  auto synced = c.vfs(0).fsync(made.attr.ino, true);
  c.pass(2000);
  EXPECT_FALSE(synced.poll(c.world.scope));
  c.startNames();
  EXPECT_EQ(c.get(kj::mv(synced)), Errno::OK);
  c.killClient(0);
  EXPECT_TRUE(c.look(1, c.own, "before").ok());
  EXPECT_EQ(c.read(1, c.get(c.vfs(1).open(made.attr.ino, O_RDONLY, {}))->handle), "two");
}

TEST(AheadHistories, AnUnmountLeavesNothingBehind) {
  Ahead c;
  auto names = c.makeSome("n", 20);
  c.get(c.vfs(0).detach().then([]() { return 0; }));
  c.killClient(0);
  EXPECT_EQ(c.thereOf(names), names.size());
}

TEST(AheadHistories, NothingIsOlderThanAMomentWhenItIsSent) {
  Ahead c;
  auto names = c.makeSome("n", 20);
  c.pass(200);
  c.killClient(0);
  EXPECT_EQ(c.thereOf(names), names.size());
}

TEST(AheadHistories, AKilledNameServerHearsOfAllThatWasUnderWay) {
  // At every moment between the first command and its answer.
  for (uint64_t ms = 45; ms < 60; ++ms) {
    Ahead c;
    auto names = c.makeSome("n", 20);
    c.pass(ms);
    c.killNames();
    c.startNames();
    EXPECT_EQ(c.thereOf(names), names.size()) << ms;
    ASSERT_EQ(c.get(c.vfs(0).fsync(c.own, false)), Errno::OK) << ms;
    c.expectNoContradiction();
  }
}

TEST(AheadHistories, AClientMayEndWhileItsSmallWritesWaitForCompany) {
  Ahead c;
  auto made = c.get(c.vfs(0).create(c.own, "f", 0640, O_RDWR | O_CREAT, {}));
  ASSERT_TRUE(made.ok());
  ASSERT_EQ(c.get(c.vfs(0).fsync(c.own, false)), Errno::OK);
  ASSERT_TRUE(c.get(c.writing(0, made->opened.handle, "text")).ok());
  c.killClient(0);
  c.pass(1'000);
  EXPECT_TRUE(c.get(c.vfs(1).lookup(c.own, "f")).ok());
}

TEST(AheadHistories, ShortLinesGoTogetherHoweverManyProgramsWriteThem) {
  Ahead c;
  constexpr int kPrograms = 8, kLines = 500;
  auto program = [](Ahead& cluster, int number) -> Task<void> {
    auto made = co_await cluster.vfs(0).create(cluster.own, "log" + std::to_string(number), 0640, O_RDWR | O_CREAT, {});
    for (int i = 0; i < kLines; ++i) {
      auto line = kj::heapArray<kj::byte>(100);
      memset(line.begin(), 'a' + i % 26, line.size());
      auto written = co_await cluster.vfs(0).write(made->opened.handle, uint64_t(i) * 100, kj::mv(line), {}, nullptr);
      KJ_REQUIRE(written.ok());
    }
  };
  std::vector<kj::Promise<void>> all;
  all.reserve(kPrograms);
  for (int i = 0; i < kPrograms; ++i) all.push_back(kj::Promise<void>(program(c, i)).eagerlyEvaluate(nullptr));
  for (auto& one : all) c.get(one.then([]() { return 0; }));
  auto told = c.vfs(0).describe();
  auto calls = std::stoi(told.substr(told.find("\"calls\":", told.find("\"stores\"")) + 8));
  EXPECT_LT(calls, kPrograms * kLines / 8) << told;
}

TEST(AheadHistories, AFileThatIsGivenBackGoesAfterWhatRestsOnIt) {
  // The name server is killed when it has recalled the file and has not heard of its new mode.
  Ahead c;
  auto made = c.get(c.vfs(0).create(c.own, "f", 0640, O_RDWR | O_CREAT, {}));
  ASSERT_TRUE(made.ok());
  c.pass(200);
  c.world.network.cut(c.clientName(0), "names");
  SetAttr mode;
  mode.mode = true;
  mode.to.mode = 0600;
  ASSERT_TRUE(c.get(c.vfs(0).setattr(made->attr.ino, mode, nullptr, {})).ok());
  auto seen = c.vfs(1).getattr(made->attr.ino).eagerlyEvaluate(nullptr);
  c.pass(100);
  c.killNames();
  c.world.network.heal(c.clientName(0), "names");
  c.startNames();
  EXPECT_EQ(c.get(kj::mv(seen))->mode, 0600u);
  EXPECT_EQ(c.get(c.vfs(0).fsync(c.own, false)), Errno::OK);
  c.expectNoContradiction();
}

TEST(AheadHistories, WhoseSessionEndsIsToldOfWhatItLost) {
  Ahead c(/*recoversWork=*/false);
  c.isolate(c.clientName(0));
  auto names = c.makeSome("n", 5);
  auto waits = c.vfs(1).lookup(c.own, "n0").eagerlyEvaluate(nullptr);
  c.pass(60'000);
  c.unisolate(c.clientName(0));
  EXPECT_EQ(c.get(kj::mv(waits)).err(), Errno::NO_ENT);
  EXPECT_EQ(c.get(c.vfs(0).fsync(c.own, false)), Errno::IO);
  EXPECT_EQ(c.get(c.vfs(0).fsync(c.own, false)), Errno::OK);
  EXPECT_EQ(c.look(0, c.own, "n0").err(), Errno::NO_ENT);
  EXPECT_TRUE(c.get(c.vfs(0).mkdir(c.own, "n0", 0755, {})).ok());
}

TEST(AheadHistories, AFileThatIsGoneWithTheSessionHasNothingToSaveAnyMore) {
  Ahead c(/*recoversWork=*/false);
  auto made = c.get(c.vfs(0).create(c.own, "f", 0640, O_RDWR | O_CREAT, {}));
  ASSERT_TRUE(made.ok());
  c.pass(200);
  ASSERT_EQ(c.write(0, made->opened.handle, "lost"), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).release(made->opened.handle)), Errno::OK);
  c.isolate(c.clientName(0));
  auto removed = c.vfs(1).unlink(c.own, "f", {}).eagerlyEvaluate(nullptr);
  c.pass(60'000);
  c.unisolate(c.clientName(0));
  EXPECT_EQ(c.get(kj::mv(removed)), Errno::OK);
  c.pass(10'000);
  EXPECT_EQ(c.get(c.vfs(0).getattr(made->attr.ino)).err(), Errno::STALE);
  EXPECT_EQ(c.get(c.vfs(0).fsync(kRootInode, false)), Errno::IO);
  EXPECT_EQ(c.get(c.vfs(0).fsync(kRootInode, false)), Errno::OK);
}

// Creates files, cuts the name server's power `ms` later, and restarts it. All of them must be there.
void keepsNamesInPowerCut(Ahead& c, uint64_t ms) {
  c.makeSome("first", 5);
  c.pass(55);
  auto names = c.makeSome("n", 5);
  c.pass(ms);
  c.powerCutNames();
  c.startNames();
  EXPECT_EQ(c.thereOf(names), names.size()) << ms;
}

TEST(AheadHistories, APowerCutOfTheNameServerFailsNoSync) {
  for (uint64_t ms = 48; ms < 56; ++ms) {
    Ahead c;
    keepsNamesInPowerCut(c, ms);
    EXPECT_EQ(c.get(c.vfs(0).fsync(c.own, false)), Errno::OK) << ms;
    EXPECT_TRUE(c.get(c.vfs(0).mkdir(c.own, "more", 0755, {})).ok());
    EXPECT_EQ(c.get(c.vfs(0).fsync(c.own, false)), Errno::OK) << ms;
    c.expectNoContradiction();
  }
}

TEST(AheadHistories, APowerCutOfTheNameServerFailsNoUnmount) {
  for (uint64_t ms = 48; ms < 56; ++ms) {
    Ahead c;
    keepsNamesInPowerCut(c, ms);
    c.pass(5'000);
    EXPECT_TRUE(c.get(attempt(c.vfs(0).detach())) == nullptr) << ms;
  }
}

struct OldTree : Ahead {
  // What the mounts find there they have made in an earlier life.
  std::vector<std::string> files;

  OldTree() {
    for (int i = 0; i < 20; ++i) {
      files.push_back("f" + std::to_string(i));
      KJ_REQUIRE(get(vfs(0).mknod(own, files.back(), schema::Kind::FILE, 0600, 0, {})).ok());
    }
    auto inner = directory(0, own, "inner");
    (void)directory(0, inner, "innermost");
    remount();
    list(own);
  }
  void remount() {
    get(vfs(0).detach().then([]() { return 0; }));
    killClient(0);
    startClient(0);
    pass(3000);
  }
  void list(InodeId directory) {
    auto handle = get(vfs(0).opendir(directory));
    KJ_REQUIRE(get(vfs(0).readdir(directory, *handle, 0, 100, true)).ok());
    vfs(0).releasedir(*handle);
  }
  bool goneAtOnce(uint32_t i, const std::string& name) {
    auto asked = vfs(i).unlink(own, name, {});
    bool done = asked.poll(world.scope);
    return get(kj::mv(asked)) == Errno::OK && done;
  }
};

TEST(AheadHistories, ADirectoryThatWasThereIsOwnedOnceNamesChangeInIt) {
  OldTree c;
  EXPECT_FALSE(c.goneAtOnce(0, c.files[0]));
  EXPECT_FALSE(c.goneAtOnce(0, c.files[1])) << "it takes a listing";
  for (int i = 2; i < 10; ++i) EXPECT_TRUE(c.goneAtOnce(0, c.files[i])) << i;
  (void)c.directory(0, c.own, "second");  // has the numbers of new inodes fetched
  c.pass(100);
  EXPECT_TRUE(c.atOnce("new"));
  // Removed as a tree is: each directory is listed, and emptied.
  auto& vfs = c.vfs(0);
  auto inner = c.look(0, c.own, "inner")->ino;
  c.list(inner);
  c.list(c.look(0, inner, "innermost")->ino);
  auto removed = vfs.rmdir(inner, "innermost", {});
  EXPECT_TRUE(removed.poll(c.world.scope));
  EXPECT_EQ(c.get(kj::mv(removed)), Errno::OK);

  for (int i = 0; i < 20; ++i) EXPECT_EQ(c.look(1, c.own, c.files[i]).ok(), i >= 10) << i;
  EXPECT_TRUE(c.look(1, c.own, "new").ok());
  EXPECT_EQ(c.look(1, inner, "innermost").err(), Errno::NO_ENT);
  EXPECT_EQ(c.get(c.vfs(1).unlink(c.own, c.files[15], {})), Errno::OK);
  EXPECT_EQ(c.look(0, c.own, c.files[15]).err(), Errno::NO_ENT);
  c.expectNoContradiction();
}

TEST(AheadHistories, NewNamesInALargeOldDirectoryNeedNoLookups) {
  OldTree c;
  for (int i = 0; i < 2500; ++i) {
    auto made = c.vfs(0).symlink(c.own, "old" + std::to_string(i), "target", {});
    ASSERT_TRUE(c.get(kj::mv(made)).ok());
  }
  c.remount();
  auto create = [&c](int i) {
    auto name = "new" + std::to_string(i);
    auto found = c.vfs(0).lookup(c.own, name);  // as the kernel does first
    bool cached = found.poll(c.world.scope);
    EXPECT_EQ(c.get(kj::mv(found)).err(), Errno::NO_ENT);
    return c.atOnce(name) && cached;
  };
  for (int i = 0; i < 10; ++i) (void)create(i);
  for (int i = 10; i < 40; ++i) EXPECT_TRUE(create(i)) << i;
  EXPECT_EQ(c.get(c.vfs(0).mkdir(c.own, "old2499", 0755, {})).err(), Errno::EXIST);
  EXPECT_TRUE(c.look(1, c.own, "new39").ok());
  c.expectNoContradiction();
}

TEST(AheadHistories, ASyncedFileOfAnOldDirectoryIsFoundByItsLastName) {
  OldTree c;
  c.remount();  // knows no name there
  auto file = c.look(0, c.own, c.files[0])->ino;
  auto handle = c.get(c.vfs(0).open(file, O_RDWR, {}))->handle;
  ASSERT_EQ(c.write(0, handle, "log"), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).fsync(file, false)), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).release(handle)), Errno::OK);
  (void)c.goneAtOnce(0, c.files[1]);
  ASSERT_EQ(c.get(c.vfs(0).rename(c.own, c.files[0], c.own, "log.1", 0, {})), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).rename(c.own, "log.1", c.own, "log.2", 0, {})), Errno::OK);
  c.killClient(0);
  EXPECT_TRUE(c.look(1, c.own, "log.2").ok());
}

TEST(AheadHistories, WhereTwoAreAtWorkNobodyOwns) {
  OldTree c;
  for (int i = 0; i < 4; ++i) (void)c.goneAtOnce(0, c.files[i]);
  ASSERT_TRUE(c.goneAtOnce(0, c.files[4]));
  EXPECT_TRUE(c.look(1, c.own, c.files[10]).ok());  // has to wait for it, once
  for (int i = 5; i < 9; ++i) EXPECT_FALSE(c.goneAtOnce(0, c.files[i])) << i;
  c.pass(60'000);
  for (int i = 9; i < 13; ++i) (void)c.goneAtOnce(0, c.files[i]);
  EXPECT_TRUE(c.goneAtOnce(0, c.files[13]));
  c.expectNoContradiction();
}

TEST(AheadHistories, ADirectoryIsLeasedAgainBetweenTheLooksOfAnotherClient) {
  Ahead c;
  for (int round = 0; round < 3; ++round) {
    auto prefix = std::to_string(round) + "-";
    EXPECT_EQ(c.look(1, c.own, prefix + "0").err(), Errno::NO_ENT);
    for (int i = 0; i < 10; ++i) EXPECT_FALSE(c.atOnce(prefix + std::to_string(i))) << i;
    for (int i = 10; i < 25; ++i) (void)c.atOnce(prefix + std::to_string(i));
    EXPECT_EQ(c.look(0, c.own, prefix + "last").err(), Errno::NO_ENT);
    EXPECT_TRUE(c.atOnce(prefix + "last")) << round;
    EXPECT_TRUE(c.look(1, c.own, prefix + "last").ok()) << round;
  }
  c.expectNoContradiction();
}

TEST(AheadHistories, ClientsThatTakeTurnsInADirectoryGetNoLease) {
  Ahead c;
  for (int i = 0; i < 60; ++i) {
    auto name = std::to_string(i);
    (void)c.directory(1, c.own, "theirs" + name);
    EXPECT_EQ(c.look(0, c.own, name).err(), Errno::NO_ENT);
    EXPECT_FALSE(c.atOnce(name)) << i;
  }
}

TEST(AheadHistories, OnlyASoleAndBusyClientGetsTheLeaseOnTheRoot) {
  Ahead c;
  auto atOnceInRoot = [&c](const std::string& name) {
    EXPECT_EQ(c.look(0, kRootInode, name).err(), Errno::NO_ENT);
    return c.atOnce(name, kRootInode);
  };
  for (int i = 0; i < 40; ++i) EXPECT_FALSE(atOnceInRoot("shared" + std::to_string(i))) << i;
  c.get(c.vfs(1).detach().then([]() { return 0; }));
  c.killClient(1);
  c.pass(1000);
  for (int i = 0; i < 10; ++i) EXPECT_FALSE(atOnceInRoot("alone" + std::to_string(i))) << i;
  for (int i = 10; i < 20; ++i) (void)atOnceInRoot("alone" + std::to_string(i));
  EXPECT_TRUE(atOnceInRoot("last"));

  c.startClient(1);
  EXPECT_TRUE(c.look(1, kRootInode, "last").ok());
  for (int i = 0; i < 40; ++i) EXPECT_FALSE(atOnceInRoot("again" + std::to_string(i))) << i;
  c.expectNoContradiction();
}

TEST(AheadHistories, AFileOfAnOwnedDirectoryIsWrittenUnderALeaseOfItsOwn) {
  OldTree c;
  for (int i = 0; i < 4; ++i) (void)c.goneAtOnce(0, c.files[i]);
  auto file = c.look(0, c.own, c.files[5]);
  ASSERT_TRUE(file.ok());
  auto mine = c.get(c.vfs(0).open(file->ino, O_RDWR, {}))->handle;
  EXPECT_EQ(c.write(0, mine, "one"), Errno::OK);
  ASSERT_TRUE(c.look(1, c.own, c.files[5]).ok());
  auto theirs = c.get(c.vfs(1).open(file->ino, O_RDWR, {}))->handle;
  EXPECT_EQ(c.read(1, theirs), "one");
  EXPECT_EQ(c.write(1, theirs, "two"), Errno::OK);
  EXPECT_EQ(c.read(0, mine), "two");
  // From then on the file alone may be asked for, and the directory given back.
  EXPECT_EQ(c.write(0, mine, "six"), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(1).getattr(file->ino))->size, 3u);
  c.expectNoContradiction();
}

TEST(AheadHistories, AnAccessTimeThatWasShownOutlastsARenameAndARecall) {
  Ahead c;
  auto made = c.written("f", "text");
  auto ino = made.attr.ino;
  ASSERT_EQ(c.get(c.vfs(0).fsync(ino, false)), Errno::OK);
  c.pass(100);
  auto unread = c.get(c.vfs(0).getattr(ino))->atime;
  EXPECT_EQ(c.read(0, made.opened.handle), "text");
  auto shown = c.get(c.vfs(0).getattr(ino))->atime;
  ASSERT_TRUE(unread < shown);
  ASSERT_EQ(c.get(c.vfs(0).release(made.opened.handle)), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).rename(c.own, "f", c.own, "g", 0, {})), Errno::OK);
  EXPECT_FALSE(c.get(c.vfs(1).getattr(ino))->atime < shown);
}

TEST(AheadHistories, AnIdleDirectoryGoesBackByItself) {
  Ahead c;
  EXPECT_TRUE(c.atOnce("a"));
  c.pass(40'000);
  EXPECT_FALSE(c.atOnce("b"));
}

}  // namespace
}  // namespace dfs
