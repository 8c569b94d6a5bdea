// Y13, Y14: a mount survives a power cut of its servers.

#include "fuse-client/vfs/snapshots.h"
#include "tests/sim/crash_records.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

struct CutHistory : CrashRecords, History {
  static constexpr uint32_t kBlock = 16 * kUnitBytes;
  CutHistory()
      : History(
            {.stores = 2, .clients = 2, .replicas = 2, .blockBytes = kBlock, .delaysNames = true}) {
    save(0, "first");  // so that the mount has block ids, and writes are answered early
  }

  // A cut takes exactly what was written since its mark.
  void mark(const std::vector<std::string>& machines) {
    pass(1500);
    marked.clear();
    for (auto& name : machines)
      marked.emplace_back(&machineOf(name).disk, machineOf(name).disk.copy());
  }
  void markStores() { mark({storeName(0), storeName(1)}); }
  void markNames() {
    mark({"names"});
    machineOf("names").disk.setDelayUs(5, 60, 10'000'000,
                                       10'000'000);  // no sync ends before the cut
  }
  void cutStores() {
    pass(100);
    for (uint32_t i : {0, 1}) powerCutStore(i);
    for (auto& [disk, copy] : marked) disk->putBack(copy);
    startAll();
  }
  void cutNames(uint64_t afterMs = 100) {
    if (afterMs != 0) pass(afterMs);
    powerCutNames();
    machineOf("names").disk.setDelayUs(5, 60, 100, 3000);
    for (auto& [disk, copy] : marked) disk->putBack(copy);
    startNames();
  }

  kj::Promise<Outcome<uint32_t>> putting(FileHandle handle, uint64_t offset,
                                         const std::string& text, WriteHow how = {}) {
    return vfs(0).write(handle, offset, kj::heapArray<kj::byte>(asBytes(text)), how, nullptr);
  }
  Errno put(const Vfs::Created& file, uint64_t offset, const std::string& text) {
    return get(putting(file.opened.handle, offset, text)).err();
  }
  Errno append(FileHandle handle, const std::string& text) {
    return get(putting(handle, 0, text, {.append = true})).err();
  }
  Errno sync(const Vfs::Created& file) {
    return get(vfs(0).fsync(file.attr.ino, false, file.opened.handle));
  }
  Errno sync(InodeId ino, FileHandle handle = 0) { return get(vfs(0).fsync(ino, false, handle)); }
  Vfs::Created synced(const char* name, const std::string& text) {
    auto file = makeWritten(name, text);
    EXPECT_EQ(sync(file), Errno::OK);
    return file;
  }
  void resize(const Vfs::Created& file, uint64_t size) {
    SetAttr set;
    set.size = true;
    set.to.size = size;
    EXPECT_TRUE(get(vfs(0).setattr(file.attr.ino, set, file.opened.handle, {})).ok());
    EXPECT_EQ(sync(file), Errno::OK);
  }
  std::string runs(uint32_t i, const char* name) {
    // "3a 2_" for "aaa\0\0".
    auto handle = open(i, name);
    auto got = get(vfs(i).read(handle, 0, kReadBytesMax));
    get(vfs(i).release(handle));
    if (!got.ok()) return nameOf(got.err()).cStr();
    std::string all;
    for (auto *at = got->begin(), *end = at; at != got->end(); at = end) {
      end = std::find_if(at, got->end(), [at](kj::byte byte) { return byte != *at; });
      all += (all.empty() ? "" : " ") + std::to_string(end - at) + char(*at == 0 ? '_' : *at);
    }
    return all;
  }
  void expectLeft(const Vfs::Created& file, const char* name, const std::string& left) {
    EXPECT_EQ(sync(file), Errno::IO);
    EXPECT_EQ(sync(file), Errno::OK);
    for (uint32_t i : {0, 1}) EXPECT_EQ(runs(i, name), left) << i;
    ASSERT_TRUE(waitHealthy(60'000)) << trouble();
    EXPECT_EQ(fsck(), std::vector<std::string>());
  }

  InodeId directory(const char* name, InodeId parent = kRootInode) {
    return get(vfs(0).mkdir(parent, name, 0755, {}))->ino;
  }
  void loseRename() {
    // From `from` to `to`.
    from = directory("from"), to = directory("to"), other = directory("other");
    moved = get(vfs(0).mknod(from, "f", schema::Kind::FILE, 0644, 0, {}))->ino;
    directory("fetches inode numbers", other);
    EXPECT_EQ(sync(kRootInode), Errno::OK);
    markNames();
    EXPECT_EQ(get(vfs(0).rename(from, "f", to, "f", 0, {})), Errno::OK);
    cutNames();
  }

  std::vector<std::pair<SimDisk*, SimDisk::Copy>> marked;
  InodeId from, to, other, moved;
};

// --- data ---

TEST(PowerCutHistories, Y13ALostAppendLeavesTheSyncedBytesReadable) {
  for (uint32_t bytes : {10U, 3 * CutHistory::kBlock}) {
    CutHistory c;
    auto file = c.synced("f", std::string(1500, 's'));
    c.markStores();
    ASSERT_EQ(c.append(file.opened.handle, std::string(bytes, 'n')), Errno::OK);
    c.cutStores();
    c.expectLeft(file, "f", "1500s");
    EXPECT_EQ(c.append(file.opened.handle, "aa"), Errno::OK);
    EXPECT_EQ(c.runs(1, "f"), "1500s 2a");
  }
}

TEST(PowerCutHistories, Y13BytesThatWereCutOffDoNotReturn) {
  for (std::string by :
       {"append", "write past the end", "fallocate", "copy", "write into a hole"}) {
    SCOPED_TRACE(by);
    CutHistory c;
    auto source = c.synced("source", std::string(5000, 'n'));
    auto file = c.synced("f", std::string(50'000, 'o'));
    auto handle = file.opened.handle;
    c.resize(file, 1000);
    if (by == "write into a hole") c.resize(file, 50'000);
    c.markStores();
    if (by == "append") {
      ASSERT_EQ(c.append(handle, std::string(8000, 'n')), Errno::OK);
    } else if (by == "fallocate") {
      ASSERT_EQ(c.get(c.vfs(0).fallocate(handle, SpaceChange::ALLOCATE, 0, 9000, false, nullptr)),
                Errno::OK);
    } else if (by == "copy") {
      ASSERT_TRUE(
          c.get(c.vfs(0).copyRange(source.opened.handle, 0, handle, 1000, 5000, nullptr)).ok());
    } else {
      ASSERT_EQ(c.put(file, 9000, "n"), Errno::OK);
    }
    c.cutStores();
    c.expectLeft(file, "f", by == "write into a hole" ? "1000o 49000_" : "1000o");
  }
}

TEST(PowerCutHistories, Y13APunchedEndDoesNotReturn) {
  CutHistory c;
  auto file = c.synced("f", std::string(50'000, 'o'));
  auto punching =
      c.vfs(0).fallocate(file.opened.handle, SpaceChange::PUNCH, 1000, 49'000, true, nullptr);
  ASSERT_EQ(c.get(kj::mv(punching)), Errno::OK);
  ASSERT_EQ(c.sync(file), Errno::OK);
  c.markStores();
  ASSERT_EQ(c.put(file, 9000, "n"), Errno::OK);
  c.cutStores();
  c.expectLeft(file, "f", "1000o 49000_");
}

TEST(PowerCutHistories, Y13TheWritersOwnReadsAreRightBeforeAnySync) {
  CutHistory c;
  auto cut = c.synced("cut", std::string(50'000, 'o')), grown = c.synced("grown", "sss");
  c.resize(cut, 1000);
  c.markStores();
  for (auto& file : {cut, grown}) ASSERT_EQ(c.append(file.opened.handle, "new"), Errno::OK);
  c.cutStores();
  auto reading = c.vfs(0).read(grown.opened.handle, 0, 100).eagerlyEvaluate(nullptr);
  EXPECT_EQ(c.runs(0, "cut"), "1000o");
  EXPECT_EQ(c.get(kj::mv(reading))->size(), 3U);
  EXPECT_TRUE(c.lossTold(cut));
}

TEST(PowerCutHistories, Y13ARecallHandsOverOnlyWhatIsLeft) {
  CutHistory c;
  auto file = c.synced("f", "sss");
  c.markStores();
  ASSERT_EQ(c.append(file.opened.handle, "new"), Errno::OK);
  c.cutStores();
  EXPECT_EQ(c.runs(1, "f"), "3s");
  c.expectLeft(file, "f", "3s");
}

TEST(PowerCutHistories, Y13AnAppendAfterALostOneGoesWithItAndItsWriterIsTold) {
  CutHistory c;
  auto file = c.synced("f", "sss");
  c.markStores();
  ASSERT_EQ(c.append(file.opened.handle, "new"), Errno::OK);
  c.cutStores();
  ASSERT_EQ(c.append(file.opened.handle, "later"), Errno::OK);
  auto other = c.open(1, "f");
  auto text = kj::heapArray<kj::byte>(asBytes(std::string("oo")));
  ASSERT_TRUE(c.get(c.vfs(1).write(other, 0, kj::mv(text), {.append = true}, nullptr)).ok());
  c.expectLeft(file, "f", "3s 2o");
}

TEST(PowerCutHistories, Y13WritesThatWaitedForTheStoresBuildOnNothingLost) {
  for (uint32_t lostBytes : {8000U, CutHistory::kBlock - 1000}) {
    CutHistory c;
    auto file = c.synced("f", std::string(50'000, 'o'));
    c.resize(file, 1000);
    c.markStores();
    ASSERT_EQ(c.append(file.opened.handle, std::string(lostBytes, 'n')), Errno::OK);
    c.cutStores();
    auto syncing = c.vfs(0).fsync(file.attr.ino, false).eagerlyEvaluate(nullptr);
    c.pass(1);
    auto late = c.putting(file.opened.handle, 0, "late", {.append = true, .durable = true});
    EXPECT_EQ(c.get(kj::mv(late)).err(), Errno::IO);
    EXPECT_EQ(c.get(kj::mv(syncing)), Errno::IO);
    c.expectLeft(file, "f", "1000o");
  }
}

TEST(PowerCutHistories, Y13ALostCopyOnWriteTakesItsGrowthAlong) {
  CutHistory c;
  auto file = c.synced("f", std::string(5000, 's'));
  ASSERT_TRUE(c.get(c.vfs(0).snapshots().create(kRootInode, "s", {})).ok());
  c.markStores();
  ASSERT_EQ(c.put(file, 4000, std::string(3000, 'n')), Errno::OK);
  c.cutStores();
  c.expectLeft(file, "f", "5000s");
}

TEST(PowerCutHistories, Y13ALaterSessionDoesNotReplayWhatWasReportedLost) {
  CutHistory c;
  auto file = c.synced("f", "sss");
  c.markStores();
  ASSERT_EQ(c.append(file.opened.handle, "nnnn"), Errno::OK);
  c.cutStores();
  ASSERT_EQ(c.sync(file), Errno::IO);
  ASSERT_EQ(c.append(file.opened.handle, "a"), Errno::OK);
  c.isolate(c.clientName(0));
  EXPECT_EQ(c.runs(1, "f"), "3s");
  c.unisolate(c.clientName(0));
  c.pass(20'000);
  EXPECT_EQ(c.runs(1, "f"), "3s 1a");
}

TEST(PowerCutHistories, Y13TheKernelLearnsTheSizeThatIsLeft) {
  CutHistory c;
  auto file = c.synced("f", "sss");
  auto& kernel = *c.client(0).kernel;
  auto ino = file.attr.ino;
  auto handle = file.opened.handle;
  auto read = [&]() {
    return *c.get<Outcome<std::string>>(kernel.read(c.vfs(0), ino, handle, 0, 100));
  };
  EXPECT_EQ(read(), "sss");
  c.markStores();
  ASSERT_TRUE(c.get<Outcome<uint32_t>>(kernel.write(c.vfs(0), ino, handle, 3, "new", false)).ok());
  EXPECT_EQ(read(), "sssnew");
  c.cutStores();
  EXPECT_EQ(c.sync(file), Errno::IO);
  EXPECT_EQ(read(), "sss");
}

TEST(PowerCutHistories, Y11AnFsyncOfTheRootLeavesTheErrorForTheFile) {
  CutHistory c;
  c.markStores();
  auto file = c.makeWritten("f", "new");
  c.get(c.vfs(0).release(file.opened.handle));
  c.cutStores();
  EXPECT_EQ(c.sync(kRootInode), Errno::IO);
  EXPECT_EQ(c.sync(kRootInode), Errno::OK);
  EXPECT_EQ(c.sync(file.attr.ino, c.open(0, "f")), Errno::IO);
}

TEST(PowerCutHistories, Y11ConcurrentFsyncsOfOneDescriptorBothFail) {
  CutHistory c;
  auto file = c.synced("f", "sss");
  c.markStores();
  ASSERT_EQ(c.append(file.opened.handle, "new"), Errno::OK);
  c.cutStores();
  auto first = c.vfs(0).fsync(file.attr.ino, false, file.opened.handle).eagerlyEvaluate(nullptr);
  EXPECT_EQ(c.sync(file), Errno::IO);
  EXPECT_EQ(c.get(kj::mv(first)), Errno::IO);
}

TEST(PowerCutHistories, O3AFileThatHasLostDataReplacesNothing) {
  for (std::string state : {"open", "closed", "mount synced"}) {
    SCOPED_TRACE(state);
    CutHistory c;
    c.synced("good", "sss");
    c.markStores();
    auto file = c.makeWritten("draft", "new");
    c.cutStores();
    c.pass(30'000);  // the commit in the background has found the loss
    if (state == "closed") c.get(c.vfs(0).flush(file.opened.handle));
    if (state != "open") c.get(c.vfs(0).release(file.opened.handle));
    if (state == "mount synced") c.sync(kRootInode);
    EXPECT_EQ(c.get(c.vfs(0).rename(kRootInode, "draft", kRootInode, "good", 0, {})), Errno::IO);
    EXPECT_EQ(c.runs(1, "good"), "3s");
  }
}

// --- names ---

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

TEST(PowerCutHistories, Y14AFileWhoseCreationIsLostDoesNotStayDirty) {
  CutHistory c;
  c.markNames();
  auto file = c.makeWritten("f", "unsynced");
  c.cutNames();
  c.pass(500);
  ASSERT_FALSE(c.get(c.vfs(1).lookup(kRootInode, "f")).ok()) << "the test shows nothing";
  EXPECT_NE(c.sync(file), Errno::OK);
  c.get(c.vfs(0).release(file.opened.handle));
  EXPECT_EQ(c.sync(kRootInode), Errno::IO);
  EXPECT_EQ(c.sync(kRootInode), Errno::OK);
  EXPECT_TRUE(c.done(10'000, c.vfs(0).syncAll()));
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
  c.cutNames();
  EXPECT_EQ(c.sync(kept), Errno::OK);
  ASSERT_EQ(c.append(mode.opened.handle, "its commit succeeds"), Errno::OK);
  EXPECT_EQ(c.sync(mode), Errno::IO);
  EXPECT_EQ(c.sync(xattr), Errno::IO);
}

TEST(PowerCutHistories, Y14AnFsyncCoversTheQueuedChangesThatItSends) {
  int lost = 0;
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
    auto err = c.get(kj::mv(syncing));
    bool isLost = !c.get(c.vfs(1).lookup(own, "new")).ok();
    lost += isLost;
    EXPECT_EQ(err, isLost ? Errno::IO : Errno::OK) << us;
  }
  EXPECT_GT(lost, 0) << "the test shows nothing";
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
    c.cutNames();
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
  c.cutNames();
  EXPECT_EQ(c.sync(many), Errno::IO);
}

TEST(PowerCutHistories, Y14ASaveDoesNotPutAnOlderDraftInPlace) {
  CutHistory c;
  c.synced("paper", "ppp");
  c.synced("draft", "");
  c.markNames();
  ASSERT_EQ(c.get(c.vfs(0).unlink(kRootInode, "draft", {})), Errno::OK);
  c.makeWritten("draft", "nn");
  c.cutNames();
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
