// Read-ahead (M10) and cached snapshots (F14): what they save, and that they never show old state.

#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/snapshots.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

struct ReadHistory : History {
  // At 1/32 of the real sizes: a page stands for a READ of 128 KiB, and a piece for 1 MiB.
  static constexpr uint64_t kPage = 4096, kPiece = 8 * kPage, kPages = 512;

  explicit ReadHistory(uint64_t memoryBytes = kMountMemory)
      : History({.stores = 1,
                 .replicas = 1,
                 .blockBytes = 4 * kPiece,
                 .mountMemoryBytes = memoryBytes,
                 .readAheadPieceBytes = kPiece}),
        file(make(0, "f")) {
    for (uint64_t page = 0; page < kPages; ++page)
      contents.append(kPage, static_cast<char>('a' + page % 23));
    for (uint64_t at = 0; at < contents.size(); at += kWriteBytesMax)
      overwrite(at, contents.substr(at, kWriteBytesMax));
    EXPECT_EQ(get(vfs(0).fsync(file.attr.ino, false)), Errno::OK);
  }

  void overwrite(uint64_t offset, const std::string& text) {
    contents.replace(offset, text.size(), text);
    auto data = kj::heapArray<kj::byte>(asBytes(text));
    EXPECT_TRUE(get(vfs(0).write(file.opened.handle, offset, kj::mv(data), {}, nullptr)).ok());
  }
  void resize(uint64_t size) {
    contents.resize(size);
    SetAttr set;
    set.size = true;
    set.to.size = size;
    EXPECT_TRUE(get(vfs(0).setattr(file.attr.ino, set, nullptr, {})).ok());
  }
  Task<Errno> scanning(uint32_t i, FileHandle handle, uint64_t first, uint64_t end) {
    ReadHow how{.cached = true};
    for (auto page = first; page < end; ++page) {
      auto data = co_await vfs(i).read(handle, page * kPage, kPage, how);
      if (!data.ok()) co_return data.err();
      if (data->size() != kPage || memcmp(data->begin(), &contents[page * kPage], kPage) != 0)
        co_return Errno::CORRUPT;
    }
    co_return Errno::OK;
  }
  Errno scan(uint32_t i, FileHandle handle, uint64_t first, uint64_t end) {
    return get<Errno>(scanning(i, handle, first, end), 600'000);
  }
  uint64_t roundTripsToScan(FileHandle handle, uint64_t pages) {
    constexpr uint64_t kOneWayUs = 50'000;
    world.network.setDelayUs(kOneWayUs, kOneWayUs);
    auto beganNs = world.time.nowNs();
    EXPECT_EQ(scan(1, handle, 0, pages), Errno::OK);
    return (world.time.nowNs() - beganNs) / (2'000 * kOneWayUs);
  }
  uint64_t pagesFetched(uint32_t i) {
    pass(200);
    return statistics(i)["stores"]["bytesRead"].get<uint64_t>() / kPage;
  }
  uint64_t snapshot() { return get(vfs(0).snapshots().create(kRootInode, "s", {}))->id; }
  Outcome<Attr> walkInto(const std::string& snapshot) {
    auto found = get(vfs(1).getattr(kRootInode));
    for (const auto& name : {std::string(".snap"), snapshot, std::string("f")}) {
      if (found.ok()) found = get(vfs(1).lookup(found->ino, name));
      if (found.ok()) found = get(vfs(1).getattr(found->ino));
    }
    return found;
  }
  Outcome<Vfs::Opened> openOld(InodeId ino, const Caller& caller = {}) {
    return get(vfs(1).open(ino, O_RDONLY, caller));
  }

  Vfs::Created file;
  std::string contents;
};

TEST(ReadHistories, M10MovesFourPiecesPerRoundTripAndNoByteTwice) {
  ReadHistory c;
  EXPECT_LE(c.roundTripsToScan(c.open(1, "f"), c.kPages), 16U);
  EXPECT_EQ(c.pagesFetched(1), c.kPages);
  EXPECT_LE(c.storeCalls(1), 90U);
  EXPECT_EQ(c.roundTripsToScan(c.open(1, "f"), 64), 1U) << "after a whole file";
}

TEST(ReadHistories, M10FollowsInterleavedStreamsThroughAnyHandle) {
  ReadHistory c;
  std::vector handles{c.open(1, "f"), c.open(1, "f")};
  for (uint64_t page = 0; page < 100; page += 2) {
    for (auto at : {page, page + 300})
      ASSERT_EQ(c.scan(1, handles[page / 2 % 2], at, at + 2), Errno::OK);
  }
  EXPECT_LE(c.storeCalls(1), 100U);
}

TEST(ReadHistories, M10FetchesNothingExtraForRandomOrDirectReads) {
  ReadHistory c;
  auto handle = c.open(1, "f");
  for (uint64_t page : {200, 40, 400, 120, 300})
    ASSERT_EQ(c.scan(1, handle, page, page + 8), Errno::OK);
  for (uint64_t page = 0; page < 40; page += 2)
    ASSERT_EQ(c.scan(1, handle, page, page + 1), Errno::OK);
  auto direct = c.get(c.vfs(1).open(c.file.attr.ino, O_RDONLY | O_DIRECT, {}))->handle;
  ASSERT_EQ(c.scan(1, direct, 0, 40), Errno::OK);
  EXPECT_EQ(c.pagesFetched(1), 100U);
}

TEST(ReadHistories, M10ShowsEveryChangeOfThisMountAndOfAnother) {
  for (uint32_t reader : {0, 1}) {
    ReadHistory c;
    auto handle = c.open(reader, "f");
    auto scanUpTo = [&](uint64_t end) {
      auto before = c.pagesFetched(reader);
      EXPECT_EQ(c.scan(reader, handle, end - 40, end), Errno::OK) << reader << " " << end;
      EXPECT_GT(c.pagesFetched(reader), before + 40);
    };
    scanUpTo(40);
    c.overwrite(41 * c.kPage, "in place");
    scanUpTo(80);
    c.contents.replace(81 * c.kPage, 10, 10, '\0');
    ASSERT_EQ(c.get(c.vfs(0).fallocate(c.file.opened.handle, SpaceChange::PUNCH, 81 * c.kPage, 10,
                                       true, nullptr)),
              Errno::OK);
    scanUpTo(120);
    c.resize(121 * c.kPage + 1);
    c.resize(200 * c.kPage);
    EXPECT_EQ(c.scan(reader, handle, 120, 160), Errno::OK);
  }
}

TEST(ReadHistories, M10ShowsWhatWasWrittenWhileTheReaderWasCutOff) {
  for (uint64_t awayMs : {0, 40'000}) {
    ReadHistory c;
    auto handle = c.open(1, "f");
    ASSERT_EQ(c.scan(1, handle, 0, 40), Errno::OK);
    c.isolate(c.clientName(1));
    c.overwrite(41 * c.kPage, "unannounced");
    c.pass(awayMs);
    c.unisolate(c.clientName(1));
    EXPECT_EQ(c.scan(1, handle, 40, 80), Errno::OK);
  }
}

TEST(ReadHistories, M10StaysWithinTheBudgetAndTakesItBackFromIdleReaders) {
  constexpr uint64_t kBudgetPages = 32;
  ReadHistory c(8 * kBudgetPages * ReadHistory::kPage);
  for (int i = 0; i < 5; ++i) ASSERT_EQ(c.scan(1, c.open(1, "f"), 0, 40), Errno::OK);
  auto fetched = c.pagesFetched(1);
  EXPECT_LE(fetched, 200 + kBudgetPages);
  c.pass(10'000);
  ASSERT_EQ(c.scan(1, c.open(1, "f"), 0, 40), Errno::OK);
  EXPECT_GE(c.pagesFetched(1), fetched + 40 + kBudgetPages / 2);
}

TEST(ReadHistories, M10FreesItsMemoryWithoutAnotherRead) {
  // RecentWrites keeps a file only if read-ahead leaves room for it.
  ReadHistory c(8 * ReadHistory::kPiece);
  for (int i = 0; i < 3; ++i) ASSERT_EQ(c.scan(1, c.open(1, "f"), 0, 40), Errno::OK);
  auto fetchesOwnWrite = [&c](const char* name) {
    auto before = c.pagesFetched(1);
    auto handle = c.make(1, name).opened.handle;
    EXPECT_EQ(c.write(1, handle, std::string(6 * c.kPage, 'x')), Errno::OK);
    c.pass(200);
    EXPECT_TRUE(c.get(c.vfs(1).read(handle, 0, 6 * c.kPage, {.cached = true})).ok());
    return c.pagesFetched(1) > before;
  };
  EXPECT_TRUE(fetchesOwnWrite("early"));
  c.pass(10'000);
  EXPECT_FALSE(fetchesOwnWrite("late"));
}

TEST(ReadHistories, M10DoesNotFloodASlowLink) {
  ReadHistory c;
  auto handle = c.open(1, "f");
  c.world.network.setFault(c.clientName(1), PortFault{.bytesPerSec = 2 * c.kPiece});
  auto beganNs = c.world.time.nowNs();
  ASSERT_EQ(c.scan(1, handle, 0, c.kPages), Errno::OK);
  EXPECT_LT((c.world.time.nowNs() - beganNs) / 1'000'000'000, 36U);  // the link takes 32 s
}

TEST(ReadHistories, M10DamageFailsOnlyTheReadsThatNeedIt) {
  ReadHistory c;
  auto handle = c.open(1, "f");
  auto direct = c.get(c.vfs(1).open(c.file.attr.ino, O_RDONLY | O_DIRECT, {}))->handle;
  c.pass(5'000);
  SimRandom random(1);
  c.rot(0, random);
  uint32_t failures = 0;
  for (uint64_t page = 0; page < 128; ++page) {
    auto err = c.scan(1, handle, page, page + 1);
    if (err == Errno::OK) continue;
    ++failures;
    EXPECT_EQ(err, Errno::IO);
    EXPECT_EQ(c.scan(1, direct, page, page + 1), Errno::IO) << page;
  }
  EXPECT_GT(failures, 0U);
}

TEST(ReadHistories, F14OnlyTheNameOfASnapshotIsAskedForAgain) {
  ReadHistory c;
  c.snapshot();
  ASSERT_TRUE(c.walkInto("s").ok());
  auto calls = c.nameCalls(1);
  auto opened = *c.openOld(c.walkInto("s")->ino);
  EXPECT_TRUE(opened.keepCache);
  EXPECT_EQ(c.nameCalls(1), calls + 1);
  EXPECT_LE(c.roundTripsToScan(opened.handle, c.kPages), 16U);
  EXPECT_EQ(c.nameCalls(1), calls + 2);
}

TEST(ReadHistories, F14ARemovedSnapshotIsGoneAtOnceAndItsNameMayBeReused) {
  for (bool isCutOff : {false, true}) {
    ReadHistory c;
    auto id = c.snapshot();
    auto old = c.walkInto("s")->ino;
    auto handle = c.openOld(old)->handle;
    ASSERT_EQ(c.scan(1, handle, 0, 40), Errno::OK);
    if (isCutOff) c.isolate(c.clientName(1));
    ASSERT_EQ(c.get(c.vfs(0).snapshots().remove(id, {})), Errno::OK);
    kj::Promise<Errno> reading = c.scanning(1, handle, 40, 41);
    c.pass(10);
    c.unisolate(c.clientName(1));
    EXPECT_EQ(c.get(kj::mv(reading)), Errno::STALE);
    c.overwrite(0, "second");
    c.snapshot();
    auto again = c.walkInto("s")->ino;
    EXPECT_NE(again, old);
    EXPECT_EQ(c.scan(1, c.openOld(again)->handle, 0, 40), Errno::OK);
    EXPECT_EQ(c.openOld(old).err(), Errno::STALE);
  }
}

TEST(ReadHistories, F14ChangesThatRemoveNothingLeaveTheCachesAlone) {
  ReadHistory c;
  auto id = c.snapshot();
  auto& snapshots = c.vfs(0).snapshots();
  auto old = c.walkInto("s")->ino;
  auto isCached = [&]() {
    auto calls = c.nameCalls(1);
    return c.get(c.vfs(1).getattr(old)).ok() && c.nameCalls(1) == calls;
  };
  Caller user;
  user.uid = user.gid = 1000;
  EXPECT_EQ(c.get(snapshots.remove(id, user)), Errno::PERM);
  EXPECT_TRUE(isCached());
  EXPECT_EQ(c.get(snapshots.schedule(kRootInode, {60, 0, 0}, user)), Errno::OK);
  EXPECT_TRUE(isCached());
  ASSERT_EQ(c.get(snapshots.setHold(id, true, {})), Errno::OK);
  EXPECT_EQ(c.get(snapshots.remove(id, {})), Errno::BUSY);
  EXPECT_TRUE(isCached());
}

TEST(ReadHistories, F14ARemovalRightBehindAnUnpinSucceedsAndInvalidates) {
  ReadHistory c;
  auto id = c.snapshot();
  auto old = c.walkInto("s")->ino;
  auto pin = c.vfs(1).snapshots().newPin(old, {});
  ASSERT_TRUE(c.get(pin->acquire()).ok());
  c.world.network.setDelayUs(100, 100);
  auto released = pin->release().eagerlyEvaluate(nullptr);
  EXPECT_EQ(c.get(c.vfs(1).snapshots().remove(id, {})), Errno::OK);
  EXPECT_EQ(c.get(kj::mv(released)), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(1).getattr(old)).err(), Errno::STALE);
}

TEST(ReadHistories, F14AScheduleInvalidatesWhatItReplaces) {
  ReadHistory c;
  ASSERT_EQ(c.get(c.vfs(0).snapshots().schedule(kRootInode, {60, 1, 0}, {})), Errno::OK);
  c.pass(5'000);
  auto old = c.walkInto(c.get(c.vfs(0).snapshots().visibleIn(kRootInode))->at(0).name)->ino;
  c.pass(70'000);
  EXPECT_EQ(c.get(c.vfs(1).getattr(old)).err(), Errno::STALE);
}

TEST(ReadHistories, F14TodaysPermissionsApplyToACachedFile) {
  ReadHistory c;
  c.snapshot();
  Caller user;
  user.uid = user.gid = 1000;
  auto old = c.walkInto("s")->ino;
  ASSERT_EQ(c.scan(1, c.openOld(old, user)->handle, 0, 8), Errno::OK);
  SetAttr set;
  set.mode = true;
  set.to.mode = 0600;
  ASSERT_TRUE(c.get(c.vfs(0).setattr(c.file.attr.ino, set, nullptr, {})).ok());
  EXPECT_EQ(c.openOld(old, user).err(), Errno::ACCESS);
  EXPECT_TRUE(c.openOld(old).ok());
}

}  // namespace
}  // namespace dfs
