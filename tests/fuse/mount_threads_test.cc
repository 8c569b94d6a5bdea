// What a mount does on other threads. These also run under ThreadSanitizer.

#include "common/base/checksum.h"
#include "common/base/shared_bytes.h"
#include "fuse-client/mount/cache_directory.h"
#include "tests/fuse/fuse_world.h"

#include <sys/stat.h>

#include <filesystem>
#include <future>

namespace dfs {
namespace {

struct RepliesOnAThread {
  RepliesOnAThread() {
    world.ops.countedBy(world.channel.requests());
    world.channel.replyOn(workers, [this]() { return isNotifying; });
    world.ops.setReplies(world.channel.replies());
  }
  ~RepliesOnAThread() {
    if (isBlocked) unblock();
    world.ops.stop();
  }
  void block() {
    isBlocked = true;
    workers.start([over = gate.get_future()]() { over.wait(); });
  }
  void unblock() {
    isBlocked = false;
    gate.set_value();
  }
  uint64_t read(uint64_t node, uint32_t bytes = ReadReplies::kBytesMin) {
    fuse_read_in request{};
    request.size = bytes;
    auto unique = world.kernel.send(FUSE_READ, node, in(request));
    world.kernel.settle();
    return unique;
  }
  void awaitThread() {
    workers.run([]() {}).wait(world.io.waitScope);
  }

  World world;
  WorkerPool workers{1, "dfs-work"};
  std::promise<void> gate;
  bool isBlocked = false, isNotifying = false;
};

TEST(MountThreads, ALargeReplyIsWrittenOnceByAWorker) {
  RepliesOnAThread t;
  t.block();
  auto unique = t.read(40);
  EXPECT_FALSE(t.world.kernel.has(unique));
  EXPECT_EQ(t.world.kernel.reply(t.read(41, 4096)).body.size(), 4096U);
  t.unblock();
  t.awaitThread();
  EXPECT_EQ(t.world.kernel.reply(unique).body, std::string(ReadReplies::kBytesMin, 'x'));
  EXPECT_FALSE(t.world.kernel.has(unique));
  EXPECT_TRUE(t.world.ops.serving().open.all().empty());
}

TEST(MountThreads, NothingElseOfItsFileOvertakesAQueuedReply) {
  RepliesOnAThread t;
  t.block();
  auto& kernel = t.world.kernel;
  std::vector<std::function<void()>> others{
      [&]() { kernel.reply(t.world.getattr(40)); }, [&]() { kernel.reply(t.read(40, 4096)); },
      [&]() { t.world.channel.replies().finish(40); },
      [&]() { t.world.ask(FUSE_COPY_FILE_RANGE, 41, in(fuse_copy_file_range_in{})); }};
  for (const auto& other : others) {
    auto unique = t.read(40);
    kernel.reply(t.world.getattr(41));
    EXPECT_FALSE(kernel.has(unique));
    other();
    EXPECT_EQ(kernel.reply(unique).body.size(), ReadReplies::kBytesMin);
  }
  t.isNotifying = true;
  EXPECT_EQ(kernel.reply(t.read(40)).error, 0);
}

TEST(MountThreads, ARequestMayCatchItsReplyAtAnyStage) {
  RepliesOnAThread t;
  for (int i = 0; i < 200; ++i) {
    auto unique = t.read(40);
    t.world.kernel.reply(t.world.getattr(40));
    ASSERT_EQ(t.world.kernel.reply(unique).body.size(), ReadReplies::kBytesMin);
  }
}

TEST(MountThreads, TheCacheDirectoryIsPrivateAndReturnsZerosForWhatItLacks) {
  auto io = kj::setupAsyncIo();
  std::string parent = testing::TempDir() + "dfs-cache.XXXXXX";
  ASSERT_NE(mkdtemp(parent.data()), nullptr);
  KJ_DEFER(std::filesystem::remove_all(parent));
  CacheDirectory directory(parent + "/new");
  directory.create("one").wait(io.waitScope);
  struct stat status {};
  auto path = parent + "/new/dfs-cache-" + std::to_string(geteuid());
  ASSERT_EQ(stat(path.c_str(), &status), 0);
  EXPECT_EQ(status.st_mode & 0777, 0700U);

  constexpr uint32_t kBytes = 1 << 20;
  std::vector<CacheDisk::Write> writes;
  writes.push_back({kUnitBytes, sharedBytes(kBytes)});
  std::ranges::fill(writes[0].data, 'x');
  EXPECT_EQ(directory.write("one", kj::mv(writes)).wait(io.waitScope), Errno::OK);
  CacheDisk::Read read{kBytes + 10, {{"gone", 0, 0, 5}, {"one", kUnitBytes, 5, kBytes}}};
  for (int i = 0; i < 20; ++i) (void)directory.read({read});  // nobody waits for these
  auto contents = kj::mv(directory.read({read}).wait(io.waitScope).at(0));
  EXPECT_TRUE(std::string(contents.data.begin(), contents.data.end()) ==
              std::string(5, 0) + std::string(kBytes, 'x') + std::string(5, 0));
  EXPECT_TRUE(contents.sums == paddedUnitSums(contents.data));

  std::filesystem::rename(path, parent + "/elsewhere");
  EXPECT_EQ(directory.write("one", {}).wait(io.waitScope), Errno::NO_ENT);
  std::filesystem::create_symlink(parent + "/elsewhere", path);
  EXPECT_ANY_THROW(directory.list().wait(io.waitScope));
}

}  // namespace
}  // namespace dfs
