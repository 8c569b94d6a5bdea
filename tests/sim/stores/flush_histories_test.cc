// Histories in which a disk fails a flush, its daemon is restarted, and the machine reboots later (Y12).

#include "tests/sim/history.h"

namespace dfs {
namespace {

struct FailedFlush : History {
  FailedFlush() : History({.stores = 2, .clients = 2, .replicas = 2, .delaysNames = true}) {
    expectEnds(true);
  }

  FileHandle openAfresh() {
    killClient(1);
    startClient(1);
    return open(1, "f");
  }
};

TEST(FlushHistories, Y12AStoreThatHasFailedAFlushHasAllDataAfterAReboot) {
  FailedFlush c;
  auto& disk = c.machineOf(c.storeName(0)).disk;
  const std::string text(240'000, 'x');
  auto made = c.make(0, "f");
  ASSERT_EQ(c.write(0, made.opened.handle, text), Errno::OK);
  c.pass(100);
  disk.failWriteBack("segments/");
  auto synced = c.vfs(0).fsync(made.attr.ino, false).eagerlyEvaluate(nullptr);
  c.pass(1000);
  ASSERT_GT(disk.failedFlushes(), 0U);
  c.killStore(0);
  c.startStore(0);
  ASSERT_EQ(c.get(kj::mv(synced)), Errno::OK);
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();

  c.stopStore(0);
  disk.dropCaches();
  c.startStore(0);
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  c.killStore(1);
  auto handle = c.openAfresh();
  EXPECT_EQ(c.get(c.vfs(1).read(handle, 0, text.size())).err(), Errno::OK);
}

TEST(FlushHistories, Y12ANameServerThatHasFailedAFlushStartsAfterAReboot) {
  FailedFlush c;
  auto& disk = c.machineOf(c.nameMachine(0)).disk;
  auto made = c.make(0, "f");
  ASSERT_EQ(c.write(0, made.opened.handle, "text"), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
  c.pass(3000);
  // A record of many pages: the last one is written again with the next record.
  auto value = kj::heapArray<kj::byte>(40'000);
  std::fill(value.begin(), value.end(), 'v');
  auto set = c.vfs(0).setxattr(made.attr.ino, "user.a", kj::mv(value), Vfs::Replace::EITHER, {});
  ASSERT_EQ(c.promptly(1000, kj::mv(set)), Errno::OK);
  c.pass(50);
  disk.failWriteBack("log/");
  ASSERT_GT(disk.failedFlushes(), 0U);
  c.pass(3000);
  c.killNames();
  c.startNames();
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  c.pass(3000);

  c.stopName(0);
  disk.dropCaches();
  c.startNames();
  ASSERT_TRUE(c.waitHealthy(120'000)) << c.trouble();
  EXPECT_EQ(c.read(1, c.openAfresh()), "text");
}

}  // namespace
}  // namespace dfs
