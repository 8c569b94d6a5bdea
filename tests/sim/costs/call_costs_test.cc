// Work that once cost round trips for every file or call: it is cheap, and no less correct for that.

#include "tests/sim/history.h"

namespace dfs {
namespace {

struct CallCosts : History {
  CallCosts() : History({.stores = 2, .clients = 2, .replicas = 2, .delaysNames = true}) {
    pass(2'000);
    home = get(vfs(0).mkdir(kRootInode, "home", 0777, {}))->ino;
    put("first", "the stores say that they have room");
    put("second", "and inode numbers are fetched");
    pass(100);
  }

  uint64_t nowMs() { return world.time.nowNs() / 1'000'000; }
  Vfs::Created createIn(InodeId directory, const std::string& name) {
    return *get(vfs(0).create(directory, name, 0644, O_RDWR | O_CREAT, {}));
  }
  Errno writeAt(uint32_t i, FileHandle handle, uint64_t offset, const std::string& text,
                WriteHow how = {}) {
    auto data = kj::heapArray<kj::byte>(asBytes(text));
    return get(vfs(i).write(handle, offset, kj::mv(data), how, nullptr)).err();
  }
  InodeId put(const std::string& name, const std::string& text) {
    auto made = createIn(home, name);
    EXPECT_EQ(write(0, made.opened.handle, text), Errno::OK);
    EXPECT_EQ(get(vfs(0).release(made.opened.handle)), Errno::OK);
    return made.attr.ino;
  }
  FileHandle openIn(uint32_t i, const std::string& name) {
    return get(vfs(i).open(get(vfs(i).lookup(home, name))->ino, O_RDWR, {}))->handle;
  }
  template <typename Work> std::pair<uint32_t, uint32_t> compete(Work work, uint64_t ms) {
    // Both clients work on one file for so long. Returns their counts, the smaller one first.
    put("f", "x");
    auto first = openIn(0, "f"), second = openIn(1, "f");
    auto until = nowMs() + ms;
    kj::Promise<uint32_t> one = work(*this, 0, first, until), other = work(*this, 1, second, until);
    auto ones = get(kj::mv(one)), others = get(kj::mv(other));
    return std::minmax(ones, others);
  }
  void cutOffStores() {
    for (uint32_t i = 0; i < stores(); ++i) isolateFromAll(storeName(i));
  }

  InodeId home;
};

TEST(CallCosts, AStatPassesAnsweredWrites) {
  CallCosts c;
  auto made = c.createIn(c.home, "f");
  c.cutOffStores();
  ASSERT_EQ(c.writeAt(0, made.opened.handle, 0, "hello", {.tid = 7}), Errno::OK);
  auto own = c.get(c.vfs(0).getattr(made.attr.ino, 7), 10);
  EXPECT_EQ(own->size, 5U);
  EXPECT_EQ(own->allocated, 5U);
  EXPECT_EQ(c.get(c.vfs(0).getattr(made.attr.ino, 8), 10)->size, 5U);
  ASSERT_EQ(c.get(c.vfs(0).release(made.opened.handle)), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(0).getattr(made.attr.ino, 8), 10)->size, 5U);
}

TEST(CallCosts, ANewFileIsReadWithoutTheStores) {
  CallCosts c;
  auto made = c.createIn(c.home, "f");
  c.cutOffStores();
  ASSERT_EQ(c.writeAt(0, made.opened.handle, 0, "hello"), Errno::OK);
  ASSERT_EQ(c.writeAt(0, made.opened.handle, 5, " world"), Errno::OK);
  EXPECT_EQ(c.read(0, made.opened.handle), "hello world");
}

TEST(CallCosts, ANewFileIsNotReadFromMemoryAfterAnyOtherChange) {
  CallCosts c;
  SetAttr cut;
  cut.size = true;
  cut.to.size = 2;
  ASSERT_TRUE(c.get(c.vfs(0).setattr(c.put("cut", "hello"), cut, nullptr, {})).ok());
  EXPECT_EQ(c.read(0, c.openIn(0, "cut")), "he");

  c.put("zeroed", "hello");
  auto handle = c.openIn(0, "zeroed");
  ASSERT_EQ(c.get(c.vfs(0).fallocate(handle, SpaceChange::ZERO, 1, 3, true, nullptr)), Errno::OK);
  EXPECT_EQ(c.read(0, handle), std::string("h\0\0\0o", 5));

  c.put("shared", "hello");
  ASSERT_EQ(c.write(1, c.openIn(1, "shared"), "J"), Errno::OK);
  handle = c.openIn(0, "shared");
  ASSERT_EQ(c.writeAt(0, handle, 5, "!"), Errno::OK);
  EXPECT_EQ(c.read(0, handle), "Jello!");
}

TEST(CallCosts, AnotherMountReadsNewFilesWithFewRecalls) {
  CallCosts c;
  for (int i = 0; i < 200; ++i) c.put(std::to_string(i), "text " + std::to_string(i));
  auto before = c.nameCalls(1) + c.storeCalls(1);
  for (int i = 0; i < 200; ++i) {
    ASSERT_EQ(c.read(1, c.openIn(1, std::to_string(i))), "text " + std::to_string(i));
  }
  EXPECT_LE(c.nameCalls(1) + c.storeCalls(1) - before, 100U);
}

TEST(CallCosts, TwoBusyWritersOfOneFileTakeLongTurns) {
  CallCosts c;
  auto writer = [](CallCosts& of, uint32_t i, FileHandle handle,
                   uint64_t untilMs) -> Task<uint32_t> {
    uint32_t writes = 0;
    for (; of.nowMs() < untilMs; ++writes) {
      auto data = kj::heapArray<kj::byte>(asBytes("0123456789"));
      auto written = co_await of.vfs(i).write(handle, (uint64_t(i) << 20) + writes * 10ULL,
                                              kj::mv(data), {}, nullptr);
      EXPECT_TRUE(written.ok());
      co_await of.world.time.timer.afterDelay(1 * kj::MILLISECONDS);
    }
    co_return writes;
  };
  auto [fewer, more] = c.compete(writer, 3'000);
  EXPECT_GT(fewer + more, 2'000U);
  EXPECT_GT(fewer * 10, more * 8);
}

TEST(CallCosts, TheBlockMapOfALargeFileIsFetchedOnce) {
  CallCosts c;
  auto made = c.createIn(c.home, "f");
  auto far = uint64_t(made.attr.blockBytes) * 1024;  // where two groups of rows meet
  ASSERT_EQ(c.writeAt(0, made.opened.handle, far - 2, "abcd"), Errno::OK);
  auto handle = c.openIn(1, "f");
  auto at = [&](uint64_t offset, uint32_t bytes) {
    return textOf(*c.get(c.vfs(1).read(handle, offset, bytes)));
  };
  EXPECT_EQ(at(far - 2, 4), "abcd");
  c.pass(1'000);  // the access time
  EXPECT_EQ(at(far - 2, 2) + at(far, 2), "abcd");
  auto before = c.nameCalls(1);
  EXPECT_EQ(at(far - 1, 1) + at(far + 1, 1), "bd");
  EXPECT_EQ(c.nameCalls(1), before);
  ASSERT_EQ(c.writeAt(0, made.opened.handle, far + 2, "ef"), Errno::OK);
  EXPECT_EQ(at(far, 4), "cdef");
}

TEST(CallCosts, AClosedFileKeepsItsPagesButNoState) {
  CallCosts c;
  c.put("f", "hello");
  auto handle = c.openIn(1, "f");
  EXPECT_EQ(c.read(1, handle), "hello");
  ASSERT_EQ(c.get(c.vfs(1).release(handle)), Errno::OK);
  c.pass(2'000);
  EXPECT_EQ(c.statistics(1)["files"], 0);
  auto opened = c.get(c.vfs(1).open(c.get(c.vfs(1).lookup(c.home, "f"))->ino, O_RDONLY, {}));
  EXPECT_TRUE(opened->keepCache);
}

TEST(CallCosts, PrefetchingStopsWhereItIsNotUsedAndResumesWhereItIs) {
  constexpr uint64_t kDirectories = 20, kEach = 200, kFiles = kDirectories * kEach;
  History c({.stores = 1,
             .clients = 2,
             .replicas = 1,
             .delaysNames = true,
             .mountMemoryBytes = 2U << 20});
  std::vector<InodeId> directories(kDirectories);
  for (uint64_t i = 0; i < kDirectories; ++i)
    directories[i] = c.get(c.vfs(0).mkdir(kRootInode, std::to_string(i), 0777, {}))->ino;
  auto eachFile = [](History& of, const std::vector<InodeId>& in, uint32_t client,
                     uint64_t stride) -> Task<uint64_t> {
    auto before = of.nameCalls(client);
    for (uint64_t i = 0; i < kFiles; ++i) {
      auto number = i * stride % kFiles;
      auto directory = in[number / kEach];
      auto name = std::to_string(number);
      auto call = client == 0 ? of.vfs(0).symlink(directory, name, "t", {})
                              : of.vfs(1).lookup(directory, name);
      auto attr = co_await kj::mv(call);
      EXPECT_TRUE(attr.ok());
    }
    co_return of.nameCalls(client) - before;
  };
  c.get<uint64_t>(eachFile(c, directories, 0, 1));
  c.get<uint64_t>(eachFile(c, directories, 1, 1'237));
  EXPECT_LT(c.get<uint64_t>(eachFile(c, directories, 1, 1'237)), kFiles * 102 / 100);
  EXPECT_LT(c.get<uint64_t>(eachFile(c, directories, 1, 1)), kFiles / 8);
}

TEST(CallCosts, AWriteCarriesItsSync) {
  CallCosts c;
  auto made = c.createIn(c.home, "f");
  auto writeAndSync = [&](const char* text, bool dataOnly) {
    return c.get(c.writing(0, made.opened.handle, text).then([&](auto&&) {
      return c.vfs(0).fsync(made.attr.ino, dataOnly);
    }));
  };
  auto before = c.storeCalls(0);
  ASSERT_EQ(writeAndSync("hello", false), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).fsync(c.home, false)), Errno::OK);
  ASSERT_EQ(writeAndSync("J", true), Errno::OK);
  ASSERT_EQ(c.writeAt(0, made.opened.handle, 4, "y", {.durable = true, .dataOnly = true}),
            Errno::OK);
  EXPECT_EQ(c.storeCalls(0) - before, 3U);
  c.restartAfterPowerCut();
  c.home = c.get(c.vfs(1).lookup(kRootInode, "home"))->ino;
  EXPECT_EQ(c.read(1, c.openIn(1, "f")), "Jelly");
}

struct Overwrites : CallCosts {
  // A synced file of one piece, whose second half is a hole but for its last byte.
  Overwrites() : file(createIn(home, "f")), text(kWriteBytesMax / 2, 'a') {
    EXPECT_EQ(writeAt(0, file.opened.handle, 0, text), Errno::OK);
    text.resize(kWriteBytesMax, 0);
    text.back() = 'z';
    EXPECT_EQ(writeAt(0, file.opened.handle, kWriteBytesMax - 1, "z"), Errno::OK);
    EXPECT_EQ(sync(), Errno::OK);
  }
  void scatter() {
    auto writes = kj::heapArrayBuilder<kj::Promise<void>>(51);
    for (uint64_t i = 0; i <= 50; ++i) {
      auto at = i == 50 ? kWriteBytesMax - 100 : i * 7 % 50 * 10'000;
      auto part = std::to_string(i);
      text.replace(at, part.size(), part);
      auto data = kj::heapArray<kj::byte>(asBytes(part));
      writes.add(vfs(0).write(file.opened.handle, at, kj::mv(data), {}, nullptr).ignoreResult());
    }
    EXPECT_TRUE(done(1'000, kj::joinPromises(writes.finish())));
  }
  Errno sync() { return get(vfs(0).fsync(file.attr.ino, false, file.opened.handle)); }
  bool isIntact() {
    home = get(vfs(1).lookup(kRootInode, "home"))->ino;
    return textOf(*get(vfs(1).read(openIn(1, "f"), 0, kWriteBytesMax))) == text;
  }

  Vfs::Created file;
  std::string text;
};

TEST(CallCosts, ScatteredOverwritesGoTogetherAndLeaveHoles) {
  Overwrites c;
  auto calls = c.storeCalls(0);
  uint64_t bytes = c.statistics(0)["stores"]["bytesWritten"];
  c.scatter();
  ASSERT_EQ(c.sync(), Errno::OK);
  EXPECT_LE(c.storeCalls(0) - calls, 8U);
  EXPECT_LT(c.statistics(0)["stores"]["bytesWritten"], bytes + kWriteBytesMax / 2);
  c.restartAfterPowerCut();
  EXPECT_TRUE(c.isIntact());
}

TEST(CallCosts, ScatteredOverwritesOutliveAStoreThatDiesAtAnyMoment) {
  for (uint32_t ms = 0; ms < 60; ms += 3) {
    Overwrites c;
    c.scatter();
    c.pass(ms);
    c.powerCutStore(ms % 2);
    ASSERT_EQ(c.sync(), Errno::OK) << ms;
    EXPECT_TRUE(c.isIntact()) << ms;
  }
}

TEST(CallCosts, TwoProgramsThatPollForALockTakeTurns) {
  CallCosts c;
  auto poller = [](CallCosts& of, uint32_t i, FileHandle handle,
                   uint64_t untilMs) -> Task<uint32_t> {
    uint32_t turns = 0;
    while (of.nowMs() < untilMs) {
      FileLock lock{InodeId(), 1, LockSpace::POSIX, LockKind::WRITE, {0, 9}, 1};
      auto err = co_await of.vfs(i).lock(handle, lock, false, kj::NEVER_DONE);
      co_await of.world.time.timer.afterDelay((err == Errno::OK ? 50 : 100) * kj::MILLISECONDS);
      if (err != Errno::OK) continue;
      ++turns;
      lock.kind = LockKind::NONE;
      err = co_await of.vfs(i).lock(handle, lock, false, kj::NEVER_DONE);
      EXPECT_EQ(err, Errno::OK);
    }
    co_return turns;
  };
  auto [fewer, more] = c.compete(poller, 5'000);
  EXPECT_GT(fewer + more, 75U);
  EXPECT_GT(fewer * 10, more * 7);
}

TEST(CallCosts, TheWriteBeforeATruncationCarriesItsSync) {
  CallCosts c;
  auto made = c.createIn(c.home, "f");
  auto before = c.storeCalls(0);
  auto truncated = c.writing(0, made.opened.handle, "becomes a version").then([&](auto&&) {
    return c.vfs(0).open(made.attr.ino, O_WRONLY | O_TRUNC, {});
  });
  ASSERT_TRUE(c.get(kj::mv(truncated)).ok());
  EXPECT_EQ(c.storeCalls(0) - before, 1U);
}

TEST(CallCosts, AnOverwriteWithODsyncLeavesTheNameServerAlone) {
  CallCosts c;
  auto made = c.createIn(c.home, "f");
  ASSERT_EQ(c.write(0, made.opened.handle, "hello"), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).fsync(c.home, false)), Errno::OK);
  auto before = c.nameCalls(0);
  ASSERT_EQ(c.writeAt(0, made.opened.handle, 0, "J", {.durable = true, .dataOnly = true}),
            Errno::OK);
  EXPECT_EQ(c.nameCalls(0), before);
  c.restartAfterPowerCut();
  c.home = c.get(c.vfs(1).lookup(kRootInode, "home"))->ino;
  EXPECT_EQ(c.read(1, c.openIn(1, "f")), "Jello");
}

}  // namespace
}  // namespace dfs
