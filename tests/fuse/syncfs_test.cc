// Y5 at the FUSE edge. Method: a fake kernel sends SYNCFS and DESTROY to a fake Vfs.

#include "fuse-client/fuse/loop_device.h"
#include "tests/fuse/fuse_world.h"

namespace dfs {
namespace {

int sendSyncfs(World& w) {
  return w.ask(FUSE_SYNCFS, 1, in(fuse_syncfs_in{})).error;
}

TEST(Syncfs, SyncAndAnUnmountSaveEverythingButClearNoErrorAndGiveUp) {
  World w;
  EXPECT_EQ(sendSyncfs(w), 0);
  EXPECT_EQ(w.vfs.last(), "saveOwnChanges 30000");
  for (auto err : {Errno::IO, Errno::TIMED_OUT}) {
    w.vfs.errnos.add(err);
    EXPECT_EQ(sendSyncfs(w), EIO);
    EXPECT_EQ(w.vfs.last(), "saveOwnChanges 30000");
  }
  w.vfs.errnos.add(Errno::NO_SPACE);
  EXPECT_EQ(w.ask(FUSE_DESTROY, 0, "").error, ENOSPC);
  EXPECT_EQ(w.vfs.last(), "saveOwnChanges 30000");
}

TEST(Syncfs, SyncfsKeepsWaitingAndReportsErrorsAsFsyncDoes) {
  World w;
  w.callers.call = SystemCall::SYNCS_MOUNT;
  w.vfs.errnos.add(Errno::TIMED_OUT);
  EXPECT_EQ(sendSyncfs(w), 0);
  EXPECT_EQ(w.vfs.last(), "fsync 1 false 0");
  w.vfs.errnos.add(Errno::IO);
  EXPECT_EQ(sendSyncfs(w), EIO);
  EXPECT_EQ(w.vfs.last(), "fsync 1 false 0");
}

TEST(Syncfs, TheFlagIsTakenWhereTheKernelOffersIt) {
  for (bool isOffered : {false, true}) {
    auto io = kj::setupAsyncIo();
    kj::TimerImpl timer{kj::origin<kj::TimePoint>()};
    FakeVfs vfs;
    FakeCallers callers;
    FuseOps ops{vfs, timer, callers};
    FuseChannel channel{io.unixEventPort, FuseOps::table(), &ops, {}};
    FakeKernel kernel{io.waitScope};
    channel.attach(kernel.other());
    auto running = channel.run().eagerlyEvaluate(nullptr);
    fuse_init_in offer{};
    offer.major = FUSE_KERNEL_VERSION;
    offer.minor = 47;
    offer.flags = 0x7fffffff;
    offer.flags2 = isOffered ? kHasSyncfs >> 32 : 0;
    auto reply = kernel.call(FUSE_INIT, 0, bytesOf(offer));
    fuse_init_out agreed{};
    memcpy(&agreed, reply.body.data(), std::min(sizeof agreed, reply.body.size()));
    EXPECT_EQ(agreed.flags2, offer.flags2);
    EXPECT_EQ(channel.features().forwardsSyncs, isOffered);
  }
}

TEST(Syncfs, TheSourceOfAMountOnABlockDeviceIsARelativePath) {
  EXPECT_EQ(blockSourceName("a,b:7400:/home/x"), "a,b:7400:/home/x");
  EXPECT_EQ(blockSourceName("a:7400:/"), "a:7400:");
  for (const auto& unusable :
       {std::string("/dev/sda"), std::string("a:/../b"), std::string(), std::string(300, 'a')})
    EXPECT_EQ(blockSourceName(unusable), "dfs");
}

}  // namespace
}  // namespace dfs
