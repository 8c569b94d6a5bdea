// A mount repeats the writes that its stores lose in a power cut (S8), or reports them (Y11).

#include "fuse-client/vfs/past.h"
#include "tests/sim/clients/cut_history.h"

namespace dfs {
namespace {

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

TEST(PowerCutHistories, S8NoLookupCachesAFileBetweenItsReleaseAndItsReplay) {
  // The kernel's lookups recall nothing, so they may show the committed size but must not keep it.
  CutHistory c;
  auto file = c.synced("f", "s");
  c.markStores();
  ASSERT_EQ(c.append(file.opened.handle, "nn"), Errno::OK);
  c.cutStores();
  c.world.network.setDelayUs(2000, 2000);
  auto lookUpUntilReplayed = [](CutHistory& history) -> Task<void> {
    for (uint64_t size = 1; size == 1;) {
      auto calls = history.nameCalls(1);
      auto found = co_await history.vfs(1).lookup(kRootInode, "f", true);
      history.vfs(1).forget(found->ino, 1);
      size = found->size;
      if (history.nameCalls(1) != calls) continue;
      EXPECT_EQ(size, 3U);
      co_return;
    }
  };
  EXPECT_TRUE(c.done(60'000, lookUpUntilReplayed(c)));
  c.expectWhole(file, "f", "1s 2n");
}

TEST(PowerCutHistories, S8WritesThatAreInterruptedWithoutANameServerAreNotOvertaken) {
  CutHistory c;
  auto file = c.synced("f", "s");
  c.markStores();
  ASSERT_EQ(c.append(file.opened.handle, "nn"), Errno::OK);
  c.cutStores();
  ASSERT_TRUE(c.waitHealthy(3'000)) << c.trouble();
  c.killNames();
  // The mount learns of the loss while it cannot reserve the file.
  auto syncing = c.client(0).call(c.vfs(0).fsync(file.attr.ino, false, file.opened.handle));
  c.pass(1'000);
  c.isolate(c.clientName(0));
  c.startNames();
  auto asking = c.client(1).call(c.vfs(1).getattr(file.attr.ino));
  c.pass(2'000);
  c.unisolate(c.clientName(0));
  EXPECT_EQ(c.get(kj::mv(asking))->size, 3U);
  c.expectWhole(file, "f", "1s 2n");
}

TEST(PowerCutHistories, S8AListingOfTheTrashWaitsForAReplay) {
  CutHistory c;
  ASSERT_TRUE(c.get(c.vfs(0).past().keep(kRootInode, {7, 0}, {})).ok());
  c.markStores();
  c.get(c.vfs(0).release(c.makeWritten("f", "unsynced").opened.handle));
  ASSERT_EQ(c.get(c.vfs(0).unlink(kRootInode, "f", {})), Errno::OK);
  c.cutStores();
  auto trash = c.get(c.vfs(1).past().deleted({kRootInode, "", {}}, false, ""))->entries;
  ASSERT_EQ(trash.size(), 1U);
  EXPECT_EQ(trash[0].attr.size, 8U);
}

TEST(PowerCutHistories, G17TheTrashGetsTheWritesOfAFileThatIsRemovedWhileItsStoresAreDown) {
  for (uint32_t by : {0, 1}) {
    CutHistory c;
    ASSERT_TRUE(c.get(c.vfs(0).past().keep(kRootInode, {7, 0}, {})).ok());
    c.markStores();
    c.get(c.vfs(0).release(c.makeWritten("f", "unsynced").opened.handle));
    c.stopStores();
    c.pass(15'000);  // The stores are found to be down.
    EXPECT_EQ(c.get(c.vfs(by).unlink(kRootInode, "f", {})), Errno::OK);
    c.pass(3000);
    EXPECT_EQ(c.get(c.vfs(0).fsync(kRootInode, false), 5000), Errno::OK);
    c.pass(20'000);
    c.startAll();
    ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
    auto trash = c.get(c.vfs(1).past().deleted({kRootInode, "", {}}, false, ""))->entries;
    ASSERT_EQ(trash.size(), 1U) << by;
    auto kept = c.get(c.vfs(1).past().reach(trash[0]))->ino;
    EXPECT_EQ(c.read(1, c.get(c.vfs(1).open(kept, O_RDONLY, {}))->handle), "unsynced") << by;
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

}  // namespace
}  // namespace dfs
