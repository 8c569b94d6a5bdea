// Reads through the kernel's cache while another mount extends the file (V7).

#include "tests/sim/history.h"

namespace dfs {
namespace {

struct GrowingFile : History {
  // Client 0 has written "old" to the file. Client 1 has just opened it, and has no page of it.
  using Text = Outcome<std::string>;

  explicit GrowingFile(KernelTraits::Release release) : writer(makeWritten("f", "old")) {
    KJ_REQUIRE(get(vfs(0).fsync(writer.attr.ino, false)) == Errno::OK);
    auto& kernel = *client(1).kernel;
    kernel.traits().release = release;
    KJ_REQUIRE(get<Outcome<Attr>>(kernel.lookup(vfs(1), kRootInode, "f")).ok());
    handle = get<Outcome<Vfs::Opened>>(inode().open({vfs(1), 0}, O_RDWR))->handle;
  }

  InodeModel& inode() { return client(1).kernel->inode(writer.attr.ino); }
  void append(kj::StringPtr text) {
    auto data = kj::heapArray(text.asBytes());
    auto written = vfs(0).write(writer.opened.handle, 0, kj::mv(data), {.append = true}, nullptr);
    KJ_REQUIRE(get(kj::mv(written)).ok());
    KJ_REQUIRE(get(vfs(0).fsync(writer.attr.ino, false)) == Errno::OK);
  }
  kj::Promise<Text> startRead() { return inode().read({vfs(1), handle}, 0, 100); }
  std::string finish(kj::Promise<Text> reading) {
    auto text = get(kj::mv(reading));
    return text.ok() ? *text : nameOf(text.err()).cStr();
  }

  Vfs::Created writer;
  FileHandle handle = 0;
};

constexpr KernelTraits::Release kGrowthKernels[] = {
    KernelTraits::LINUX_6_1, KernelTraits::LINUX_6_12, KernelTraits::LINUX_7};

TEST(GrowthHistories, V7AReadInFlightLeavesNoZerosWhereTheFileHasGrown) {
  // The kernel pads a short READ with zeros, which a larger size would expose.
  for (auto release : kGrowthKernels) {
    SCOPED_TRACE(release);
    GrowingFile c(release);
    auto calls = c.storeCalls(1);
    for (uint32_t i = 0; i < c.stores(); ++i) c.world.network.cut(c.storeName(i), c.clientName(1));
    auto early = c.startRead();
    c.pass(100);
    ASSERT_GT(c.storeCalls(1), calls);
    c.append("new");
    auto late = c.startRead();
    c.pass(100);
    ASSERT_FALSE(early.poll(c.world.scope));
    ASSERT_EQ(c.inode().size(), 6U);
    c.world.network.healAll();
    auto first = c.finish(kj::mv(early));
    EXPECT_TRUE(first == "old" || first == "oldnew") << testing::PrintToString(first);
    EXPECT_EQ(c.finish(kj::mv(late)), "oldnew");
  }
}

TEST(GrowthHistories, V7AReadDuringTheFirstWriteAfterAnOpenSeesTheNewEnd) {
  // The write ends while the read's GETATTR is pending, so the kernel discards the size in that reply.
  for (auto release : kGrowthKernels) {
    SCOPED_TRACE(release);
    GrowingFile c(release);
    c.append("new");
    c.world.network.cut("names", c.clientName(1));
    kj::Promise<Outcome<uint32_t>> writing = c.inode().write({c.vfs(1), c.handle}, 0, "O", false);
    c.pass(100);
    auto reading = c.startRead();
    c.pass(100);
    ASSERT_FALSE(writing.poll(c.world.scope));
    ASSERT_FALSE(reading.poll(c.world.scope));
    ASSERT_EQ(c.inode().size(), 3U);
    c.world.network.healAll();
    EXPECT_EQ(c.get(kj::mv(writing)).err(), Errno::OK);
    EXPECT_EQ(c.finish(kj::mv(reading)), "Oldnew");
  }
}

}  // namespace
}  // namespace dfs
