// Histories about what clients answer from memory (M), and the kernel by their leave (V4, V5).

#include "tests/sim/history.h"

#include "common/base/limits.h"
#include "fuse-client/kernel/kernel_names.h"

namespace dfs {
namespace {

struct Remembering : History {
  Remembering() : History() {
    makeWritten("f", "text");
    KJ_REQUIRE(get(vfs(0).fsync(kRootInode, false)) == Errno::OK);
    pass(10'000);  // the lease has been given back: nobody has anything of his own
  }
  Outcome<Attr> look(uint32_t client, const char* name) {
    return get(vfs(client).lookup(kRootInode, name));
  }
  bool fromMemory(uint32_t client, const char* name) {
    // Nobody had to be asked.
    auto asked = vfs(client).lookup(kRootInode, name);
    bool done = asked.poll(world.scope);
    (void)get(kj::mv(asked));
    return done;
  }
};

uint64_t msOf(History& c, kj::Promise<Errno> call) {
  auto from = c.world.time.nowNs();
  EXPECT_EQ(c.get(kj::mv(call)), Errno::OK);
  return (c.world.time.nowNs() - from) / 1'000'000;
}

TEST(MemoryHistories, M1WhatOneChangesNobodyTellsFromMemory) {
  Remembering c;
  EXPECT_TRUE(c.look(1, "f").ok());
  EXPECT_EQ(c.look(1, "later").err(), Errno::NO_ENT);
  EXPECT_TRUE(c.fromMemory(1, "f"));
  EXPECT_TRUE(c.fromMemory(1, "later"));

  auto ino = c.look(0, "f")->ino;
  SetAttr mode;
  mode.mode = true;
  mode.to.mode = 0600;
  ASSERT_TRUE(c.get(c.vfs(0).setattr(ino, mode, nullptr, {})).ok());
  EXPECT_EQ(c.look(1, "f")->mode, 0600u);
  EXPECT_TRUE(c.fromMemory(1, "f"));

  EXPECT_EQ(c.get(c.vfs(0).rename(kRootInode, "f", kRootInode, "later", 0, {})), Errno::OK);
  EXPECT_EQ(c.look(1, "f").err(), Errno::NO_ENT);
  EXPECT_EQ(c.look(1, "later")->ino, ino);
  EXPECT_EQ(c.look(0, "f").err(), Errno::NO_ENT);
  EXPECT_EQ(c.look(0, "later")->ino, ino);

  // Bytes, which the holder changes without a word.
  auto h = c.open(0, "later");
  EXPECT_EQ(c.write(0, h, "longer than before"), Errno::OK);
  EXPECT_EQ(c.look(1, "later")->size, 18u);
  EXPECT_EQ(c.get(c.vfs(1).getattr(ino))->size, 18u);
}

TEST(MemoryHistories, WhoLooksUpSomeFilesOfADirectoryIsToldOfTheOthers) {
  Remembering c;
  for (int i = 0; i < 40; ++i) {
    auto made = c.make(0, ("file" + std::to_string(i)).c_str());
    ASSERT_EQ(c.write(0, made.opened.handle, "text"), Errno::OK);
    ASSERT_EQ(c.get(c.vfs(0).release(made.opened.handle)), Errno::OK);
  }
  c.pass(90'000);  // their leases have been given back
  for (int i = 0; i < 4; ++i) EXPECT_TRUE(c.look(1, ("file" + std::to_string(i)).c_str()).ok());
  c.pass(10);
  for (int i = 4; i < 40; ++i) EXPECT_TRUE(c.fromMemory(1, ("file" + std::to_string(i)).c_str())) << i;
  auto ino = c.look(0, "file20")->ino;
  EXPECT_EQ(c.get(c.vfs(0).unlink(kRootInode, "file20", {})), Errno::OK);
  EXPECT_EQ(c.look(1, "file20").err(), Errno::NO_ENT);
  auto gone = c.get(c.vfs(1).getattr(ino));
  EXPECT_TRUE(!gone.ok() || gone->nlink == 0);
}

TEST(MemoryHistories, M6AListingIsCachedThoughTheKernelTakesOnlyPartOfEachPage) {
  History c;
  constexpr size_t kEntries = 600;
  auto directory = c.get(c.vfs(0).mkdir(kRootInode, "large", 0755, {}))->ino;
  for (size_t i = 0; i < kEntries; ++i)
    ASSERT_TRUE(c.get(c.vfs(0).symlink(directory, std::to_string(i), "x", {})).ok());
  auto handle = *c.get(c.vfs(1).opendir(directory));
  auto callsToList = [&](size_t expected) {
    auto before = c.nameCalls(1);
    std::multiset<std::string> names;
    for (uint64_t cookie = 0;;) {
      auto page = *c.get(c.vfs(1).readdir(directory, handle, cookie, 40, false));
      if (page.empty()) break;
      page.resize(kj::min(page.size(), size_t(30)));
      for (auto& entry : page) names.insert(entry.name);
      cookie = page.back().cookie;
    }
    EXPECT_EQ(names.size(), expected + 2);
    EXPECT_EQ(std::set(names.begin(), names.end()).size(), names.size());
    return c.nameCalls(1) - before;
  };
  EXPECT_LE(callsToList(kEntries), 4u);
  c.pass(5000);  // the directory's access time is sent
  EXPECT_EQ(callsToList(kEntries), 0u);
  ASSERT_EQ(c.get(c.vfs(0).unlink(directory, "7", {})), Errno::OK);
  EXPECT_LE(callsToList(kEntries - 1), 4u);
}

TEST(MemoryHistories, V12ACopyIsLeftToTheKernelOnlyWhileItsPagesAreCurrent) {
  History c;
  auto made = c.makeWritten("f", "old");
  EXPECT_FALSE(c.vfs(0).leaveCopyToKernel(made.opened.handle, 3)) << "only written";
  ASSERT_TRUE(c.get<Outcome<Attr>>(c.client(1).kernel->walk(c.vfs(1), {"f"})).ok());
  auto handle = c.open(1, "f");
  auto leftAfterRead = [&](const char* expected) {
    auto reading = c.client(1).kernel->read(c.vfs(1), made.attr.ino, handle, 0, 100);
    EXPECT_EQ(*c.get<Outcome<std::string>>(kj::mv(reading)), expected);
    c.pass(5000);  // the access time is sent
    EXPECT_TRUE(c.get(c.vfs(1).getattr(made.attr.ino)).ok());
    return c.vfs(1).leaveCopyToKernel(handle, 3);
  };
  EXPECT_FALSE(c.vfs(1).leaveCopyToKernel(handle, 3)) << "not read yet";
  EXPECT_TRUE(leftAfterRead("old"));
  EXPECT_FALSE(c.vfs(1).leaveCopyToKernel(handle, kCloneBytesMin));

  ASSERT_EQ(c.write(0, made.opened.handle, "new"), Errno::OK);
  EXPECT_FALSE(c.vfs(1).leaveCopyToKernel(handle, 3));
  ASSERT_TRUE(c.get(c.vfs(1).getattr(made.attr.ino)).ok());
  EXPECT_TRUE(leftAfterRead("new"));

  c.world.network.cut("names", c.clientName(1));
  c.pass(kMemoryMs);
  EXPECT_FALSE(c.vfs(1).leaveCopyToKernel(handle, 3)) << "it would not hear of a change";
}

TEST(MemoryHistories, ContentsThatCameAheadAreNeverOlderThanTheFile) {
  Remembering c;
  auto name = [](int i) { return "file" + std::to_string(i); };
  for (int i = 0; i < 40; ++i) {
    auto made = c.make(0, name(i).c_str());
    ASSERT_EQ(c.write(0, made.opened.handle, "text"), Errno::OK);
    ASSERT_EQ(c.get(c.vfs(0).release(made.opened.handle)), Errno::OK);
  }
  c.pass(90'000);  // their leases have been given back
  auto calls = [&]() {
    auto all = c.vfs(1).describe();
    return std::stoi(all.substr(all.find("\"calls\":", all.find("\"stores\"")) + 8));
  };
  auto read = [&](int i) { return c.read(1, c.open(1, name(i).c_str())); };
  for (int i = 0; i < 10; ++i) EXPECT_EQ(read(i), "text") << i;
  c.pass(100);
  EXPECT_EQ(c.write(0, c.open(0, "file30"), "news"), Errno::OK);
  EXPECT_EQ(read(30), "news");
  auto before = calls();
  for (int i = 10; i < 30; ++i) EXPECT_EQ(read(i), "text") << i;
  EXPECT_LE(calls() - before, 2);
}

TEST(MemoryHistories, M2WhoIsCutOffDelaysOthersOnceAndTellsNothingOld) {
  Remembering c;
  ASSERT_TRUE(c.look(1, "f").ok());
  ASSERT_TRUE(c.look(1, "f").ok());
  c.isolate(c.clientName(1));
  EXPECT_LE(msOf(c, c.vfs(0).unlink(kRootInode, "f", {})), kMemoryMs + 500);
  auto asked = c.vfs(1).lookup(kRootInode, "f").eagerlyEvaluate(nullptr);
  EXPECT_FALSE(asked.poll(c.world.scope));
  EXPECT_LE(msOf(c, c.vfs(0).rename(kRootInode, "g", kRootInode, "f", 0, {}).then([](Errno err) {
              return err == Errno::NO_ENT ? Errno::OK : err;
            })),
            500u);
  c.unisolate(c.clientName(1));
  EXPECT_EQ(c.get(kj::mv(asked)).err(), Errno::NO_ENT);
}

TEST(MemoryHistories, M2ARenewalThatOvertakesADropExtendsNothing) {
  // What the name server says arrives, and what the client says does not.
  Remembering c;
  ASSERT_TRUE(c.look(1, "f").ok());
  c.world.network.cut("names", c.clientName(1));
  auto gone = c.vfs(0).unlink(kRootInode, "f", {}).eagerlyEvaluate(nullptr);
  for (int i = 0; i < 100 && !gone.poll(c.world.scope); ++i) c.pass(100);
  EXPECT_EQ(c.get(kj::mv(gone)), Errno::OK);
  auto asked = c.vfs(1).lookup(kRootInode, "f").eagerlyEvaluate(nullptr);
  EXPECT_FALSE(asked.poll(c.world.scope));
  c.world.network.healAll();
  EXPECT_EQ(c.get(kj::mv(asked)).err(), Errno::NO_ENT);
}

TEST(MemoryHistories, M5ANewLeaderChangesNothingThatAClientMayStillTell) {
  Remembering c;
  ASSERT_TRUE(c.look(1, "f").ok());
  c.killNames();
  c.isolate(c.clientName(1));
  c.startNames();
  auto gone = c.vfs(0).unlink(kRootInode, "f", {}).eagerlyEvaluate(nullptr);
  while (!gone.poll(c.world.scope)) {
    auto told = c.vfs(1).lookup(kRootInode, "f").eagerlyEvaluate(nullptr);
    c.pass(50);
  }
  EXPECT_EQ(c.get(kj::mv(gone)), Errno::OK);
  auto asked = c.vfs(1).lookup(kRootInode, "f").eagerlyEvaluate(nullptr);
  EXPECT_FALSE(asked.poll(c.world.scope));
  c.unisolate(c.clientName(1));
  EXPECT_EQ(c.get(kj::mv(asked)).err(), Errno::NO_ENT);
}

// --- attributes of directories that the kernel goes by

struct Timed : History {
  // A directory that both kernels go by without asking; owned: the first client's own, by its kernel alone.
  InodeId directory;

  explicit Timed(bool owned = false) : History({.stores = 2, .clients = 2, .replicas = 2, .delaysNames = owned}) {
    auto made = get(vfs(0).mkdir(kRootInode, "d", 0755, {}));
    KJ_REQUIRE(made.ok());
    directory = made->ino;
    pass(owned ? 3'000 : 60'000);  // it is given back
    for (uint32_t i = 0; i < (owned ? 1 : 2); ++i) settle(i);
  }
  Outcome<Attr> walk(uint32_t i) { return get<Outcome<Attr>>(client(i).kernel->walk(vfs(i), {"d"})); }
  Outcome<Attr> stat(uint32_t i) { return get<Outcome<Attr>>(client(i).kernel->directory(vfs(i), directory)); }
  bool unasked(uint32_t i) {
    auto before = client(i).kernel->unasked();
    EXPECT_TRUE(stat(i).ok());
    return client(i).kernel->unasked() > before;
  }
  void settle(uint32_t i) {
    (void)walk(i);
    pass(60);
    (void)walk(i);
    EXPECT_TRUE(unasked(i) || unasked(i)) << "the test shows nothing";
  }
  void chmod(uint32_t i, uint32_t mode) {
    SetAttr set;
    set.mode = true;
    set.to.mode = mode;
    EXPECT_TRUE(get(vfs(i).setattr(directory, set, nullptr, {})).ok());
  }
};

TEST(MemoryHistories, V5NoKernelGoesByWhatAnotherMountHasChanged) {
  for (uint32_t changer : {0u, 1u}) {
    Timed c;
    for (uint32_t round = 0; round < 20; ++round) {
      for (uint32_t i = 0; i < 2; ++i) c.settle(i);
      EXPECT_TRUE(c.get(c.vfs(changer).mkdir(c.directory, "x" + std::to_string(round), 0755, {})).ok());
      for (uint32_t i = 0; i < 2; ++i) EXPECT_EQ(c.stat(i)->nlink, 3 + round) << i;
      for (uint32_t i = 0; i < 2; ++i) c.settle(i);
      c.chmod(changer, 0700 + round);
      for (uint32_t i = 0; i < 2; ++i) EXPECT_EQ(c.stat(i)->mode, 0700 + round) << i;
    }
  }
}

TEST(MemoryHistories, V5AnAnswerThatIsTakenAfterTheChangeCountsForNothing) {
  // Another program has asked before, and has had no processor since.
  for (uint32_t changer : {0u, 1u}) {
    Timed c;
    for (uint32_t i = 0; i < 2; ++i) {
      c.client(i).kernel->takeLate(100, 40);
      c.settle(i);
    }
    EXPECT_TRUE(c.get(c.vfs(changer).mkdir(c.directory, "x", 0755, {})).ok());
    for (int ms = 0; ms < 60; ++ms) {
      for (uint32_t i = 0; i < 2; ++i) EXPECT_EQ(c.stat(i)->nlink, 3u) << i << " after " << ms;
      c.pass(1);
    }
  }
}

TEST(MemoryHistories, V5WhatIsAnsweredAheadTheKernelHearsOfToo) {
  Timed c(true);
  c.client(0).kernel->takeLate(100, 10);
  for (uint32_t round = 0; round < 50; ++round) {
    auto made = c.vfs(0).mkdir(c.directory, "x" + std::to_string(round), 0755, {});
    auto seen = made.then([&c](Outcome<Attr>&&) -> kj::Promise<Outcome<Attr>> {
      return c.client(0).kernel->directory(c.vfs(0), c.directory);
    });
    EXPECT_EQ(c.get(kj::mv(seen))->nlink, 3 + round);
    c.pass(round % 7);
    EXPECT_EQ(c.walk(0)->nlink, 3 + round);
  }
  EXPECT_EQ(c.vfs(0).describe().find("\"ahead\":0,"), std::string::npos) << "the test shows nothing";
  EXPECT_EQ(c.stat(1)->nlink, 52u);
}

TEST(MemoryHistories, V5WhoIsCutOffLetsItsKernelAskBeforeOthersChangeAnything) {
  Timed c;
  c.settle(1);
  c.isolate(c.clientName(1));
  auto made = c.vfs(0).mkdir(c.directory, "x", 0755, {}).eagerlyEvaluate(nullptr);
  while (!made.poll(c.world.scope)) {
    // Programs go on asking there for as long as they are answered.
    auto asked = c.client(1).kernel->walk(c.vfs(1), {"d"});
    c.pass(10);
  }
  EXPECT_TRUE(c.get(kj::mv(made)).ok());
  kj::Promise<Outcome<Attr>> asked = c.client(1).kernel->directory(c.vfs(1), c.directory);
  EXPECT_FALSE(asked.poll(c.world.scope));
  c.unisolate(c.clientName(1));
  EXPECT_EQ(c.get(kj::mv(asked))->nlink, 3u);
}

// --- names that the kernel goes by

struct Named : History {
  // A directory that nobody has changed for long.
  InodeId directory;

  Named() : History({.stores = 2, .clients = 2, .replicas = 2}) {
    auto made = get(vfs(0).mkdir(kRootInode, "d", 0755, {}));
    KJ_REQUIRE(made.ok());
    directory = made->ino;
    EXPECT_TRUE(get(vfs(0).mkdir(directory, "old", 0755, {})).ok());
    client(1).kernel->takeLate(50, 20);
    pass(60'000);
  }
  kj::Promise<Outcome<Attr>> look(const char* name) { return client(1).kernel->lookup(vfs(1), directory, name); }
  Task<uint64_t> msOfRename(const char* from, const char* to, bool expectsUnasked) {
    // Right after the other kernel has learned both names.
    auto before = client(1).kernel->namesUnasked();
    for (int i = 0; i < 3; ++i) {
      auto old = co_await look(from), absent = co_await look(to);
      EXPECT_TRUE(old.ok());
      EXPECT_EQ(absent.err(), Errno::NO_ENT);
    }
    EXPECT_EQ(client(1).kernel->namesUnasked() > before, expectsUnasked);
    auto start = world.time.nowNs();
    auto err = co_await vfs(0).rename(directory, from, directory, to, 0, {});
    EXPECT_EQ(err, Errno::OK);
    auto ms = (world.time.nowNs() - start) / 1'000'000;
    auto gone = co_await look(from), there = co_await look(to);
    EXPECT_EQ(gone.err(), Errno::NO_ENT);
    EXPECT_TRUE(there.ok());
    co_return kj::mv(ms);
  }
};

TEST(MemoryHistories, V4ANameThatAnotherMountChangesIsAskedForFromThenOn) {
  Named c;
  int waitedOut = 0;  // one time in twenty the simulated kernel takes no notice
  for (int round = 0; round < 20; ++round) {
    auto ms = c.get<uint64_t>(c.msOfRename("old", "new", true));
    EXPECT_LE(ms, KernelNames::kLongMs + KernelNames::kOverMs + 10);
    waitedOut += ms > KernelNames::kOverMs + 10;
    // Where others change names a timeout would only delay them.
    EXPECT_LE(c.get<uint64_t>(c.msOfRename("new", "old", false)), 10u);
    c.pass(2 * KernelNames::kPauseMs + 1'000);
  }
  EXPECT_LE(waitedOut, 5);
}

}  // namespace
}  // namespace dfs
