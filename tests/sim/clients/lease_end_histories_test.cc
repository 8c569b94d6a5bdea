// Calls that are in progress when their file's lease ends, by a recall or with the session.

#include "tests/sim/history.h"

namespace dfs {
namespace {

TEST(LeaseEndHistories, S3AReadInFlightFailsIfItsDataIsLostWithTheSession) {
  // The lost write has filled a hole, so the read would return zeros in its place.
  for (bool recoversWork : {false, true}) {
    SCOPED_TRACE(recoversWork);
    History c({.replicas = 2, .recoversWork = recoversWork});
    auto made = c.make(0, "f");
    auto ino = made.attr.ino;
    SetAttr resize{.size = true, .to = {.size = 100}};
    ASSERT_TRUE(c.get(c.vfs(0).setattr(ino, resize, nullptr, {})).ok());
    ASSERT_EQ(c.get(c.vfs(0).fsync(ino, false)), Errno::OK);
    ASSERT_EQ(c.write(0, made.opened.handle, "lost"), Errno::OK);
    c.isolate(c.clientName(0));
    // This evicts client 0, and conflicts with a replay of its write.
    ASSERT_EQ(c.write(1, c.open(1, "f"), "x"), Errno::OK);
    auto reading = c.vfs(0).read(made.opened.handle, 1, 3).eagerlyEvaluate(nullptr);
    c.pass(100);
    ASSERT_FALSE(reading.poll(c.world.scope));
    c.unisolate(c.clientName(0));
    EXPECT_EQ(c.get(kj::mv(reading)).err(), Errno::IO);
    EXPECT_TRUE(c.lossTold(made));
    EXPECT_EQ(c.read(0, c.open(0, "f")), "x" + std::string(99, '\0'));
  }
}

TEST(LeaseEndHistories, Y4AnFdatasyncSucceedsIfTheLeaseIsReturnedWhileItWaits) {
  // It waits for an earlier mkdir to become durable (D3), which a recall does not.
  History c({.replicas = 2, .delaysNames = true});
  auto made = c.makeWritten("f", "kept");
  ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
  c.machineOf("names").disk.setDelayUs(5, 60, 1'000'000, 1'000'000);
  ASSERT_TRUE(c.get(c.vfs(0).mkdir(kRootInode, "d", 0755, {})).ok());
  auto syncing = c.vfs(0).fsync(made.attr.ino, true).eagerlyEvaluate(nullptr);
  auto writing = c.writing(1, c.open(1, "f"), "next");
  auto written = c.promptly(500, kj::mv(writing));
  ASSERT_TRUE(written && written->ok());  // so client 1 has the lease
  ASSERT_FALSE(syncing.poll(c.world.scope));
  EXPECT_EQ(c.get(kj::mv(syncing)), Errno::OK);
}

}  // namespace
}  // namespace dfs
