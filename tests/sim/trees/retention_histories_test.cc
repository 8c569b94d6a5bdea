// What deletes by time or for lack of space: wrong clocks, full disks, and several users (P4, P8, Q7, F).

#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/quotas.h"
#include "fuse-client/vfs/snapshots.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

constexpr int64_t kYearSec = int64_t{365} * 86'400;

struct Retention : History {
  explicit Retention(uint32_t members = 1)
      : History({.stores = 1,
                 .clients = 3,
                 .replicas = 1,
                 .storeDiskBytes = 160U << 20,
                 .nameservers = members},
                false) {
    configureName = [](uint32_t, NameServerOptions& options) { options.keepGraceSec = 120; };
    create();
    keep(7, 60);
  }
  void keep(uint32_t days, uint32_t minAgeSec) {
    KJ_REQUIRE(get(vfs(0).past().keep(kRootInode, {days, minAgeSec}, {})).ok());
  }
  InodeId home(const char* name, uint64_t quotaBytes = 0) {
    auto ino = get(vfs(0).mkdir(kRootInode, name, 0777, {}))->ino;
    if (quotaBytes != 0) EXPECT_EQ(get(vfs(0).quotas().set(ino, {quotaBytes}, {})), Errno::OK);
    return ino;
  }
  Vfs::Created begin(InodeId directory, const char* name, uint32_t uid = 0) {
    return *get(vfs(0).create(directory, name, 0644, O_RDWR | O_CREAT, {uid, uid, {}}));
  }
  void close(const Vfs::Created& made) {
    get(vfs(0).fsync(made.attr.ino, false));
    get(vfs(0).release(made.opened.handle));
    vfs(0).forget(made.attr.ino, 1);
  }
  bool put(InodeId directory, const char* name, uint64_t mebibytes, uint32_t uid = 0) {
    auto made = begin(directory, name, uid);
    bool ok = write(0, made.opened.handle, "text") == Errno::OK;
    for (uint64_t i = 0; ok && i < mebibytes; ++i)
      ok = get(vfs(0).write(made.opened.handle, i << 20, filler(1U << 20), {}, nullptr)).ok();
    close(made);
    return ok;
  }
  static kj::Array<kj::byte> filler(size_t bytes) {
    auto data = kj::heapArray<kj::byte>(bytes);
    memset(data.begin(), 'x', bytes);
    return data;
  }
  Errno addAttributes(InodeId ino) {  // half a MiB
    auto err = Errno::OK;
    for (int i = 0; i < 8 && err == Errno::OK; ++i)
      err = get(vfs(0).setxattr(ino, "user." + std::to_string(i), filler(65536),
                                Vfs::Replace::EITHER, {}));
    return err;
  }
  void remove(InodeId directory, const char* name) {
    EXPECT_EQ(get(vfs(0).unlink(directory, name, {})), Errno::OK);
  }
  size_t trash(InodeId directory = kRootInode) {
    return get(vfs(1).past().deleted({directory, "", {}}, true, ""))->entries.size();
  }
  std::vector<SnapshotInfo> snapshots() { return *get(vfs(1).snapshots().visibleIn(kRootInode)); }
  void setClocks(int64_t offsetSec, bool reboots) {
    if (reboots) killNames();
    for (uint32_t i = 0; i < nameservers(); ++i)
      machineOf(nameMachine(i)).clock.wallOffsetSec = offsetSec;
    if (reboots) startNames();
    pass(8'000);
  }
};

TEST(RetentionHistories, P8NoClockJumpExpiresHistoryButRunningTimeDoes) {
  for (uint32_t members : {1, 3}) {
    SCOPED_TRACE(members);
    Retention c(members);
    c.put(kRootInode, "f", 0);
    c.remove(kRootInode, "f");
    c.pass(8'000);
    for (bool reboots : {false, true}) {
      for (int64_t years : {1, 0, -20, 0, 2, 2}) {
        c.setClocks(years * kYearSec, reboots);
        c.home(kj::str(c.world.time.nowNs()).cStr());
        ASSERT_EQ(c.trash(), 1U) << years << " " << reboots;
      }
    }
    c.pass(150'000);
    EXPECT_EQ(c.trash(), 0U);
    EXPECT_EQ(c.store(0).store().list(BlockId(), 10).size(), 0U);
  }
}

TEST(RetentionHistories, P8AgeAddsUpOverRestarts) {
  Retention c;
  c.put(kRootInode, "f", 0);
  c.remove(kRootInode, "f");
  c.pass(80'000);
  c.setClocks(kYearSec, true);
  EXPECT_EQ(c.trash(), 1U);
  c.pass(70'000);
  EXPECT_EQ(c.trash(), 0U);
}

TEST(RetentionHistories, P8NoClockJumpReplacesAScheduledSnapshot) {
  Retention c;
  ASSERT_EQ(c.get(c.vfs(0).snapshots().schedule(kRootInode, {60, 1}, {})), Errno::OK);
  c.pass(2'000);
  auto first = c.snapshots().at(0).id;
  c.setClocks(kYearSec, true);
  c.setClocks(-kYearSec, false);
  EXPECT_EQ(c.snapshots().at(0).id, first);
  c.pass(60'000);
  EXPECT_GT(c.snapshots().at(0).id, first);
}

TEST(RetentionHistories, P4TheLargestConsumerLosesItsHistoryFirst) {
  // Within a quota, changing the owner does not split a consumer.
  for (bool hasQuota : {false, true}) {
    Retention c;
    c.keep(7, 0);
    auto busy = c.home("busy", hasQuota ? 20U << 20 : 0), quiet = c.home("quiet");
    c.put(quiet, "thesis", 16, 5);
    c.remove(quiet, "thesis");
    for (uint32_t i = 0; i < 20; ++i) {
      ASSERT_TRUE(c.put(busy, "out", 8, hasQuota ? 10 + i : 10));
      c.remove(busy, "out");
      c.pass(2'000);
    }
    EXPECT_EQ(c.trash(quiet), 1U) << hasQuota;
  }
}

TEST(RetentionHistories, P4TruncatedDataIsFreedBeforeAnyHistory) {
  Retention c;
  c.keep(7, 0);
  auto busy = c.home("busy", 20U << 20), quiet = c.home("quiet");
  c.put(quiet, "thesis", 5, 5);
  c.remove(quiet, "thesis");
  c.pass(2'000);
  for (int i = 0; i < 80; ++i) {
    auto made = c.begin(busy, std::to_string(i).c_str());
    auto handle = made.opened.handle;
    for (uint64_t at = 0; at < kBlockBytes; at += 1U << 20)
      ASSERT_TRUE(c.get(c.vfs(0).write(handle, at, c.filler(1U << 20), {}, nullptr)).ok());
    ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
    SetAttr set{.size = true, .to = {.size = 100}};
    ASSERT_TRUE(c.get(c.vfs(0).setattr(made.attr.ino, set, handle, {})).ok());
    c.close(made);
  }
  c.pass(15'000);
  EXPECT_EQ(c.trash(quiet), 1U);
}

TEST(RetentionHistories, P4EndlessChurnOnANearlyFullClusterLeavesOthersTheirHistory) {
  Retention c;
  c.keep(7, 0);
  auto busy = c.home("busy", 20U << 20), quiet = c.home("quiet");
  ASSERT_TRUE(c.get(c.vfs(0).past().keep(busy, {0, 0}, {})).ok());
  c.put(quiet, "thesis", 5, 5);
  c.remove(quiet, "thesis");
  c.pass(5'000);
  auto space = *c.get(c.vfs(0).statfs(kRootInode));
  ASSERT_TRUE(c.put(quiet, "ballast", (space.bytesFree - space.bytes / 10) / (1U << 20) - 2, 5));
  for (int i = 0; i < 1000; ++i) {
    ASSERT_TRUE(c.put(busy, "scratch", 1));
    c.remove(busy, "scratch");
    c.pass(20);
  }
  EXPECT_EQ(c.trash(quiet), 1U);
}

TEST(RetentionHistories, P4AWriterWaitsUntilSlowDisksHaveFreedTheTrash) {
  Retention c;
  c.keep(7, 0);
  auto home = c.home("home");
  ASSERT_FALSE(c.put(home, "old", 1000));
  c.pass(5'000);
  for (uint32_t i = 0; i < c.stores(); ++i)
    c.machineOf(c.storeName(i)).disk.setDelayUs(5, 60, 1'500'000, 1'500'001);
  c.remove(home, "old");
  EXPECT_TRUE(c.put(home, "new", 5));
}

TEST(RetentionHistories, Q7DeletedFilesHoldBoundedMetadata) {
  Retention c;
  c.keep(7, 0);
  auto busy = c.home("busy", 1U << 20), quiet = c.home("quiet");
  c.put(quiet, "thesis", 0);
  c.remove(quiet, "thesis");
  for (int i = 0; i < 40; ++i) {
    auto name = std::to_string(i);
    auto made = c.begin(busy, name.c_str());
    ASSERT_EQ(c.addAttributes(made.attr.ino), Errno::OK);
    c.close(made);
    c.remove(busy, name.c_str());
    c.pass(1'000);
  }
  EXPECT_EQ(c.trash(busy), 31U);
  EXPECT_EQ(c.trash(quiet), 1U);
  auto err = Errno::OK;
  for (int i = 0; i < 24 && err == Errno::OK; ++i) {
    err = c.addAttributes(c.begin(busy, "open").attr.ino);
    c.remove(busy, "open");
  }
  EXPECT_EQ(err, Errno::QUOTA);
}

TEST(RetentionHistories, F12ASchedulesSnapshotsAgeOutOnAFullCluster) {
  Retention c;
  c.keep(0, 0);
  c.put(kRootInode, "old", 64);
  ASSERT_EQ(c.get(c.vfs(0).snapshots().schedule(kRootInode, {5, 3}, {})), Errno::OK);
  c.pass(16'000);
  ASSERT_FALSE(c.put(kRootInode, "new", 160));
  c.pass(1'000);
  auto newest = c.snapshots().back().id;
  c.pass(30'000);
  ASSERT_EQ(c.snapshots().size(), 1U);
  EXPECT_EQ(c.snapshots()[0].id, newest);
  c.remove(kRootInode, "old");
  c.pass(60'000);
  EXPECT_TRUE(c.put(kRootInode, "more", 20));
  EXPECT_EQ(c.snapshots().size(), 3U);
}

TEST(RetentionHistories, F11HeldBytesCountABlockOnceAndOnlyIfNoFileHasIt) {
  Retention c;
  c.keep(0, 0);
  constexpr uint64_t kBytes = 1U << 20;
  auto source = c.makeWritten("a", std::string(kBytes, 'x'));
  for (auto name : {"b", "c"}) {
    auto copy = c.make(0, name);
    ASSERT_EQ(
        *c.get(c.vfs(0).copyRange(source.opened.handle, 0, copy.opened.handle, 0, kBytes, nullptr)),
        kBytes);
    c.close(copy);
  }
  c.close(source);
  ASSERT_TRUE(c.get(c.vfs(0).snapshots().create(kRootInode, "s", {})).ok());
  for (auto name : {"a", "b", "c"}) {
    EXPECT_EQ(c.snapshots().at(0).heldBytes, 0U);
    c.remove(kRootInode, name);
    c.pass(8'000);
  }
  EXPECT_EQ(c.snapshots().at(0).heldBytes, kBytes);
}

TEST(RetentionHistories, F3ASilentClientDoesNotStallOtherWriters) {
  Retention c;
  c.makeWritten("f", "unsynced");
  c.save(1, "other");
  c.pass(4'000);
  c.isolate(c.clientName(0));
  auto creating = c.vfs(2).snapshots().create(kRootInode, "s", {}).eagerlyEvaluate(nullptr);
  c.pass(200);
  auto beganNs = c.world.time.nowNs();
  EXPECT_EQ(c.write(1, c.open(1, "other"), "again"), Errno::OK);
  EXPECT_LT(c.world.time.nowNs() - beganNs, 2'000'000'000U);
  EXPECT_TRUE(c.get(kj::mv(creating)).ok());
}

}  // namespace
}  // namespace dfs
