// S8, Y9, Y14: a mount survives a power cut of its servers.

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
  void expectWhole(const Vfs::Created& file, const char* name, const std::string& left) {
    EXPECT_EQ(sync(file), Errno::OK);
    for (uint32_t i : {0, 1}) EXPECT_EQ(runs(i, name), left) << i;
    ASSERT_TRUE(waitHealthy(60'000)) << trouble();
    EXPECT_EQ(fsck(), std::vector<std::string>());
  }

  InodeId directory(const char* name, InodeId parent = kRootInode) {
    return get(vfs(0).mkdir(parent, name, 0755, {}))->ino;
  }
  void cutNamesAndEndSession() {
    // Client 0 returns too late to send its changes again. Client 1 may be used afterwards.
    pass(100);
    isolate(clientName(0));
    cutNames(0);
    EXPECT_TRUE(get(vfs(1).getattr(kRootInode)).ok());
    unisolate(clientName(0));
  }
  void renameUnsynced() {
    // From `from` to `to`.
    from = directory("from"), to = directory("to"), other = directory("other");
    moved = get(vfs(0).mknod(from, "f", schema::Kind::FILE, 0644, 0, {}))->ino;
    directory("fetches inode numbers", other);
    EXPECT_EQ(sync(kRootInode), Errno::OK);
    markNames();
    EXPECT_EQ(get(vfs(0).rename(from, "f", to, "f", 0, {})), Errno::OK);
  }
  void loseRename() {
    renameUnsynced();
    cutNamesAndEndSession();
  }
  void loseWritesToAnotherMount(const Vfs::Created& file, const char* name) {
    // Client 0 has unsynced writes to the file.
    isolate(clientName(0));
    auto handle = open(1, name);
    EXPECT_EQ(write(1, handle, "o"), Errno::OK);
    EXPECT_EQ(get(vfs(1).fsync(file.attr.ino, false)), Errno::OK);
    unisolate(clientName(0));
    pass(20'000);
  }

  std::vector<std::pair<SimDisk*, SimDisk::Copy>> marked;
  InodeId from, to, other, moved;
};

// --- data ---

TEST(PowerCutHistories, S8ALostAppendIsWrittenAgain) {
  for (uint32_t bytes : {10U, 3 * CutHistory::kBlock}) {
    CutHistory c;
    auto file = c.synced("f", std::string(1500, 's'));
    c.markStores();
    ASSERT_EQ(c.append(file.opened.handle, std::string(bytes, 'n')), Errno::OK);
    c.cutStores();
    auto both = "1500s " + std::to_string(bytes) + "n";
    c.expectWhole(file, "f", both);
    EXPECT_EQ(c.append(file.opened.handle, "aa"), Errno::OK);
    EXPECT_EQ(c.runs(1, "f"), both + " 2a");
  }
}

TEST(PowerCutHistories, S8ClosedFilesAreWrittenAgainWithTheirTimes) {
  CutHistory c;
  c.markStores();
  std::map<std::string, Time> mtimes;
  for (int i = 0; i < 20; ++i) {
    auto file = c.makeWritten(std::to_string(i).c_str(), "new");
    SetAttr set;
    set.mtime = true;
    set.to.mtime = {1'000'000, 0};
    if (i % 2 == 0) ASSERT_TRUE(c.get(c.vfs(0).setattr(file.attr.ino, set, nullptr, {})).ok());
    mtimes[std::to_string(i)] = c.get(c.vfs(0).getattr(file.attr.ino))->mtime;
    c.get(c.vfs(0).release(file.opened.handle));
  }
  c.cutStores();
  c.pass(30'000);
  c.killClient(0);
  for (auto& [name, mtime] : mtimes) {
    EXPECT_EQ(c.runs(1, name.c_str()), "1n 1e 1w");
    EXPECT_EQ(c.get(c.vfs(1).lookup(kRootInode, name))->mtime, mtime) << name;
  }
}

TEST(PowerCutHistories, S8BytesThatWereCutOffDoNotReturn) {
  const std::map<std::string, std::string> results{{"append", "1000o 8000n"},
                                                   {"write past the end", "1000o 8000_ 1n"},
                                                   {"fallocate", "1000o 8000_"},
                                                   {"copy", "1000o 5000n"},
                                                   {"write into a hole", "1000o 8000_ 1n 40999_"}};
  for (const auto& [by, result] : results) {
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
    c.expectWhole(file, "f", result);
  }
}

TEST(PowerCutHistories, S8APunchedEndDoesNotReturn) {
  CutHistory c;
  auto file = c.synced("f", std::string(50'000, 'o'));
  auto punching =
      c.vfs(0).fallocate(file.opened.handle, SpaceChange::PUNCH, 1000, 49'000, true, nullptr);
  ASSERT_EQ(c.get(kj::mv(punching)), Errno::OK);
  ASSERT_EQ(c.sync(file), Errno::OK);
  c.markStores();
  ASSERT_EQ(c.put(file, 9000, "n"), Errno::OK);
  c.cutStores();
  c.expectWhole(file, "f", "1000o 8000_ 1n 40999_");
}

TEST(PowerCutHistories, S8TheWritersOwnReadsAreRightBeforeAnySync) {
  CutHistory c;
  auto cut = c.synced("cut", std::string(50'000, 'o')), grown = c.synced("grown", "sss");
  auto changed = c.synced("changed", std::string(5000, 's'));
  auto sparse = c.synced("sparse", "s");
  c.resize(cut, 1000);
  ASSERT_EQ(c.put(sparse, 50'000, "s"), Errno::OK);
  ASSERT_EQ(c.sync(sparse), Errno::OK);
  c.markStores();
  for (auto& file : {cut, grown}) ASSERT_EQ(c.append(file.opened.handle, "nnn"), Errno::OK);
  ASSERT_EQ(c.put(changed, 1000, "nnn"), Errno::OK);
  ASSERT_EQ(c.put(sparse, 5 * kUnitBytes, "n"), Errno::OK);
  c.cutStores();
  auto reading = c.vfs(0).read(grown.opened.handle, 0, 100).eagerlyEvaluate(nullptr);
  auto seeking = c.vfs(0).seek(sparse.opened.handle, kUnitBytes, true).eagerlyEvaluate(nullptr);
  EXPECT_EQ(c.runs(0, "changed"), "1000s 3n 3997s");
  EXPECT_EQ(c.runs(0, "cut"), "1000o 3n");
  EXPECT_EQ(c.get(kj::mv(reading))->size(), 6U);
  EXPECT_EQ(c.get(kj::mv(seeking))->orDefault(0), 5 * kUnitBytes);
  EXPECT_FALSE(c.lossTold(cut));
}

TEST(PowerCutHistories, S8ARecallHandsOverAllThatWasWritten) {
  CutHistory c;
  auto file = c.synced("f", "sss");
  c.markStores();
  ASSERT_EQ(c.append(file.opened.handle, "nnn"), Errno::OK);
  c.cutStores();
  EXPECT_EQ(c.runs(1, "f"), "3s 3n");
  c.expectWhole(file, "f", "3s 3n");
}

TEST(PowerCutHistories, S8ASnapshotWaitsForTheReplay) {
  CutHistory c;
  c.markStores();
  c.makeWritten("f", "unsynced");
  c.cutStores();
  ASSERT_TRUE(c.passUntil([&]() { return c.trouble().empty(); }, 60'000));
  ASSERT_TRUE(c.get(c.vfs(1).snapshots().create(kRootInode, "s", {})).ok());
  auto snap = c.get(c.vfs(1).lookup(kRootInode, ".snap"))->ino;
  auto kept = c.get(c.vfs(1).lookup(c.get(c.vfs(1).lookup(snap, "s"))->ino, "f"));
  EXPECT_EQ(kept->size, 8U);
}

TEST(PowerCutHistories, S8AppendsAfterALostOneFollowIt) {
  for (bool isNewBlock : {false, true}) {
    CutHistory c;
    auto file = c.synced("f", isNewBlock ? "" : "sss");
    c.markStores();
    ASSERT_EQ(c.append(file.opened.handle, "nnn"), Errno::OK);
    c.cutStores();
    ASSERT_EQ(c.append(file.opened.handle, "lllll"), Errno::OK);
    auto other = c.open(1, "f");
    auto text = kj::heapArray<kj::byte>(asBytes(std::string("oo")));
    ASSERT_TRUE(c.get(c.vfs(1).write(other, 0, kj::mv(text), {.append = true}, nullptr)).ok());
    c.expectWhole(file, "f", isNewBlock ? "3n 5l 2o" : "3s 3n 5l 2o");
  }
}

TEST(PowerCutHistories, S8CallsThatWaitedForTheStoresSucceed) {
  for (uint32_t lostBytes : {8000U, CutHistory::kBlock - 1000}) {
    CutHistory c;
    auto file = c.synced("f", std::string(50'000, 'o'));
    auto cut = c.synced("cut", "s");
    c.resize(file, 1000);
    c.markStores();
    ASSERT_EQ(c.append(file.opened.handle, std::string(lostBytes, 'n')), Errno::OK);
    ASSERT_EQ(c.append(cut.opened.handle, "nnnnn"), Errno::OK);
    c.cutStores();
    auto syncing = c.vfs(0).fsync(file.attr.ino, false).eagerlyEvaluate(nullptr);
    c.pass(1);
    auto late = c.putting(file.opened.handle, 0, "llll", {.append = true, .durable = true});
    c.resize(cut, 3);
    EXPECT_EQ(c.get(kj::mv(late)).err(), Errno::OK);
    EXPECT_EQ(c.get(kj::mv(syncing)), Errno::OK);
    c.expectWhole(file, "f", "1000o " + std::to_string(lostBytes) + "n 4l");
    c.expectWhole(cut, "cut", "1s 2n");
  }
}

TEST(PowerCutHistories, S8ALostCopyOnWriteIsMadeAgain) {
  CutHistory c;
  auto file = c.synced("f", std::string(5000, 's'));
  ASSERT_TRUE(c.get(c.vfs(0).snapshots().create(kRootInode, "s", {})).ok());
  c.markStores();
  ASSERT_EQ(c.put(file, 4000, std::string(3000, 'n')), Errno::OK);
  c.cutStores();
  c.expectWhole(file, "f", "4000s 3000n");
}

TEST(PowerCutHistories, S8AReplayThatIsLostTooIsRepeated) {
  for (uint64_t ms = 0; ms < 40; ms += 4) {
    SCOPED_TRACE(ms);
    CutHistory c;
    auto file = c.synced("f", "sss");
    c.markStores();
    ASSERT_EQ(c.append(file.opened.handle, std::string(3 * CutHistory::kBlock, 'n')), Errno::OK);
    c.cutStores();
    ASSERT_TRUE(c.waitHealthy(60'000));
    auto syncing = c.vfs(0).fsync(file.attr.ino, false).eagerlyEvaluate(nullptr);
    c.pass(ms);
    for (uint32_t i : {0, 1}) c.powerCutStore(i);
    c.startAll();
    EXPECT_EQ(c.get(kj::mv(syncing)), Errno::OK);
    c.expectWhole(file, "f", "3s " + std::to_string(3 * CutHistory::kBlock) + "n");
  }
}

TEST(PowerCutHistories, S8TheKernelKeepsTheSizeThatWasWritten) {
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
  EXPECT_EQ(c.sync(file), Errno::OK);
  EXPECT_EQ(read(), "sssnew");
}

TEST(PowerCutHistories, Y3AClientWithoutJournalsReportsTheLoss) {
  CutHistory c;
  c.configureClient = [](uint32_t, VfsOptions& options) { options.recoversWork = false; };
  c.get(attempt(c.vfs(0).detach()));
  c.killClient(0);
  c.startClient(0);
  auto file = c.synced("f", "sss");
  c.markStores();
  ASSERT_EQ(c.append(file.opened.handle, "nnn"), Errno::OK);
  c.cutStores();
  EXPECT_EQ(c.sync(file), Errno::IO);
  c.expectWhole(file, "f", "3s");
}

TEST(PowerCutHistories, O3ASaveReplacesTheOldFileWithAllItsData) {
  for (bool isKnown : {false, true}) {
    CutHistory c;
    c.synced("good", "sss");
    c.markStores();
    c.makeWritten("draft", "nnn");
    c.cutStores();
    if (isKnown) c.pass(30'000);  // The commit in the background has found the loss.
    EXPECT_EQ(c.get(c.vfs(0).rename(kRootInode, "draft", kRootInode, "good", 0, {})), Errno::OK);
    c.killClient(0);
    EXPECT_EQ(c.runs(1, "good"), "3n");
  }
}

// --- writes that cannot be repeated ---

TEST(PowerCutHistories, Y11AnFsyncOfTheRootLeavesTheErrorForTheFile) {
  CutHistory c;
  auto file = c.synced("f", "sss");
  ASSERT_EQ(c.append(file.opened.handle, "new"), Errno::OK);
  c.get(c.vfs(0).release(file.opened.handle));
  c.loseWritesToAnotherMount(file, "f");
  EXPECT_EQ(c.sync(kRootInode), Errno::IO);
  EXPECT_EQ(c.sync(kRootInode), Errno::OK);
  EXPECT_EQ(c.sync(file.attr.ino, c.open(0, "f")), Errno::IO);
}

TEST(PowerCutHistories, Y11ConcurrentFsyncsOfOneDescriptorBothFail) {
  CutHistory c;
  auto file = c.synced("f", "sss");
  ASSERT_EQ(c.append(file.opened.handle, "new"), Errno::OK);
  c.isolate(c.clientName(0));
  auto first = c.vfs(0).fsync(file.attr.ino, false, file.opened.handle).eagerlyEvaluate(nullptr);
  auto second = c.vfs(0).fsync(file.attr.ino, false, file.opened.handle).eagerlyEvaluate(nullptr);
  c.loseWritesToAnotherMount(file, "f");
  EXPECT_EQ(c.get(kj::mv(first)), Errno::IO);
  EXPECT_EQ(c.get(kj::mv(second)), Errno::IO);
}

TEST(PowerCutHistories, O3AFileThatHasLostDataReplacesNothing) {
  for (std::string state : {"open", "closed", "mount synced"}) {
    SCOPED_TRACE(state);
    CutHistory c;
    c.synced("good", "sss");
    auto file = c.synced("draft", "");
    ASSERT_EQ(c.append(file.opened.handle, "new"), Errno::OK);
    c.loseWritesToAnotherMount(file, "draft");
    if (state == "closed") c.get(c.vfs(0).flush(file.opened.handle));
    if (state != "open") c.get(c.vfs(0).release(file.opened.handle));
    if (state == "mount synced") c.sync(kRootInode);
    EXPECT_EQ(c.get(c.vfs(0).rename(kRootInode, "draft", kRootInode, "good", 0, {})), Errno::IO);
    EXPECT_EQ(c.runs(1, "good"), "3s");
  }
}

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
