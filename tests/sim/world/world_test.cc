#include "tests/sim/world/world.h"

#include "tests/sim/world/memory_kv.h"
#include "tests/sim/world/sim_file.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

kj::Own<DiskFile> openFile(SimWorld& world, Env& env, kj::StringPtr name) {
  auto file = world.wait(env.disk.open(name, OpenMode::CREATE));
  return kj::mv(*file);
}

std::string readAll(SimWorld& world, DiskFile& file) {
  auto buffer = kj::heapArray<kj::byte>(file.size());
  auto n = world.wait(file.read(0, buffer));
  return std::string(reinterpret_cast<char*>(buffer.begin()), *n);
}

TEST(SimDisk, AKilledProcessLosesNothingThatItHadWritten) {
  SimWorld world(1);
  auto process = world.machine("m").process("/data");
  auto file = openFile(world, process->env, "f");
  EXPECT_EQ(world.wait(file->write(0, kj::StringPtr("hello").asBytes())), Errno::OK);
  file = nullptr;
  process = nullptr;
  process = world.machine("m").process("/data");
  file = openFile(world, process->env, "f");
  EXPECT_EQ(readAll(world, *file), "hello");
}

TEST(SimDisk, APowerCutKeepsWhatWasSyncedUnderLaterWritesAndMayTakeTheRest) {
  // Method: sync "aaaa" in one sector and overwrite another; over many seeds the later write is
  // kept by some cuts and lost by others, and the synced sector is always there.
  bool kept = false, lost = false;
  for (uint64_t seed = 0; seed < 40; ++seed) {
    SimWorld world(seed);
    auto process = world.machine("m").process("/data");
    auto file = openFile(world, process->env, "f");
    world.wait(file->write(0, kj::StringPtr("aaaa").asBytes()));
    world.wait(file->write(600, kj::StringPtr("bbbb").asBytes()));
    EXPECT_EQ(world.wait(file->sync()), Errno::OK);
    EXPECT_EQ(world.wait(process->env.disk.syncDirectory("")), Errno::OK);
    world.wait(file->write(600, kj::StringPtr("cccc").asBytes()));
    file = nullptr;
    process = nullptr;
    world.machine("m").disk.powerCut();
    process = world.machine("m").process("/data");
    file = openFile(world, process->env, "f");
    auto bytes = readAll(world, *file);
    EXPECT_EQ(bytes.substr(0, 4), "aaaa");
    kept = kept || bytes.substr(600, 4) == "cccc";
    lost = lost || bytes.substr(600, 4) == "bbbb";
  }
  EXPECT_TRUE(kept);
  EXPECT_TRUE(lost);
}

TEST(SimDisk, ANameIsDurableOnlyWithItsDirectory) {
  bool lost = false;
  for (uint64_t seed = 0; seed < 20; ++seed) {
    SimWorld world(seed);
    auto process = world.machine("m").process("/data");
    openFile(world, process->env, "f");
    process = nullptr;
    world.machine("m").disk.powerCut();
    lost = lost || world.machine("m").disk.files().empty();
  }
  EXPECT_TRUE(lost);
}

class SimDiskFlushes : public testing::TestWithParam<uint64_t> {
  // The file "f" has been synced with "old", in each of many pages.
 protected:
  static constexpr size_t kPages = 32;

  SimDiskFlushes() {
    restart();
    fill("old");
    EXPECT_EQ(sync(), Errno::OK);
    EXPECT_EQ(world.wait(process->env.disk.syncDirectory("")), Errno::OK);
  }
  ~SimDiskFlushes() noexcept override {}
  void stop() {
    file = nullptr;
    process = nullptr;
  }
  void restart() {
    stop();
    process = world.machine("m").process("/data");
    file = openFile(world, process->env, "f");
  }
  void fill(kj::StringPtr text) {
    for (size_t page = 0; page < kPages; ++page)
      world.wait(file->write(page * 4096, text.asBytes()));
  }
  size_t pagesWith(const char* text) {
    auto bytes = readAll(world, *file);
    size_t count = 0;
    for (size_t page = 0; page < kPages; ++page) count += bytes.substr(page * 4096, 3) == text;
    return count;
  }
  Errno sync() { return world.wait(file->sync()); }

  SimWorld world{GetParam()};
  SimDisk& disk = world.machine("m").disk;
  decltype(world.machine("m").process("")) process;
  kj::Own<DiskFile> file;
};
INSTANTIATE_TEST_SUITE_P(Seeds, SimDiskFlushes, testing::Range<uint64_t>(0, 4));

TEST_P(SimDiskFlushes, AFailedFlushLeavesCleanPagesThatARebootLoses) {
  fill("new");
  disk.failNextFlushes(1);
  EXPECT_EQ(sync(), Errno::IO);
  restart();
  EXPECT_EQ(sync(), Errno::OK);
  EXPECT_EQ(pagesWith("new"), kPages);
  stop();
  disk.dropCaches();
  restart();
  EXPECT_GT(pagesWith("old"), 0u);
}

TEST_P(SimDiskFlushes, AFailedWriteBackIsReportedOnceAndEvictionShowsIt) {
  fill("new");
  disk.failWriteBack();
  restart();
  EXPECT_EQ(sync(), Errno::IO);
  EXPECT_EQ(sync(), Errno::OK);
  world.wait(file->evictCleanPages());
  EXPECT_GT(pagesWith("old"), 0u);
}

TEST_P(SimDiskFlushes, PagesThatAreWrittenAgainAfterAFailureAreDurable) {
  fill("new");
  disk.failNextFlushes(1);
  EXPECT_EQ(sync(), Errno::IO);
  fill("new");
  stop();
  disk.dropCaches();
  restart();
  EXPECT_EQ(pagesWith("new"), kPages);
}

TEST_P(SimDiskFlushes, AFailedCommitThrows) {
  auto kv = world.wait(process->env.disk.openKv("kv"));
  disk.failNextFlushes(1);
  EXPECT_ANY_THROW(world.wait(kv->commit()));
}

TEST_P(SimDiskFlushes, ALyingDriveLosesConfirmedFlushesOnlyWithItsPower) {
  auto kv = world.wait(process->env.disk.openKv("kv"));
  disk.setLiesAboutFlushes(true);
  fill("new");
  EXPECT_EQ(sync(), Errno::OK);
  openFile(world, process->env, "g");
  EXPECT_EQ(world.wait(process->env.disk.syncDirectory("")), Errno::OK);
  kv->put(KvTable{}, "key"_kj.asBytes(), "value"_kj.asBytes());
  EXPECT_EQ(world.wait(kv->commit()), Errno::OK);
  world.wait(file->evictCleanPages());
  EXPECT_EQ(pagesWith("new"), kPages);

  auto lossesInCuts = [&]() {
    std::set<std::string> losses;
    for (int cut = 0; cut < 40; ++cut) {
      auto left = disk.copy();
      kj::byte first = 0;
      left.files.at("/data/f")->read(0, {&first, 1});
      if (first == 'o') losses.insert("bytes");
      if (!left.files.contains("/data/g")) losses.insert("name");
      if (left.kvs.at("/data/kv")->durable.empty()) losses.insert("commit");
    }
    return losses.size();
  };
  EXPECT_EQ(lossesInCuts(), 3u);
  disk.setLiesAboutFlushes(false);
  EXPECT_EQ(lossesInCuts(), 0u);
}

TEST(SimDisk, AFullDiskRefusesAndFreesByRemoval) {
  SimWorld world(1);
  auto& disk = world.machine("m").disk;
  disk.setCapacity(10000);
  auto process = world.machine("m").process("/data");
  auto file = openFile(world, process->env, "f");
  EXPECT_EQ(world.wait(file->allocate(0, 8000)), Errno::OK);
  EXPECT_EQ(world.wait(file->write(8000, kj::heapArray<kj::byte>(4000))), Errno::NO_SPACE);
  EXPECT_EQ(world.wait(file->write(100, kj::heapArray<kj::byte>(4000))), Errno::OK);
  EXPECT_EQ(world.wait(file->punch(0, 4096)), Errno::OK);
  EXPECT_EQ(disk.usedBytes(), 8000u - 4096u);
}

TEST(SimNetwork, BytesArriveInOrderAndWaitBehindACut) {
  SimWorld world(3);
  auto a = world.machine("a").process("/");
  auto b = world.machine("b").process("/");
  auto listener = world.wait(b->env.network.listen("b:70"));
  auto accepted = listener->accept();
  auto client = world.wait(a->env.network.connect("b:70"));
  auto server = world.wait(kj::mv(accepted));
  client->write("one", 3).wait(world.scope);
  world.network.cut("a", "b");
  client->write("two", 3).wait(world.scope);
  char text[7] = {};
  auto read = server->tryRead(text, 6, 6).eagerlyEvaluate(nullptr);
  world.pass(5000);
  EXPECT_FALSE(read.poll(world.scope));
  world.network.heal("a", "b");
  EXPECT_EQ(read.wait(world.scope), 6u);
  EXPECT_STREQ(text, "onetwo");
  client = nullptr;
  EXPECT_EQ(server->tryRead(text, 1, 1).wait(world.scope), 0u);
}

TEST(SimNetwork, NobodyListensIsDisconnected) {
  SimWorld world(4);
  auto a = world.machine("a").process("/");
  auto failed = kj::runCatchingExceptions([&]() { world.wait(a->env.network.connect("b:70")); });
  EXPECT_EQ(KJ_ASSERT_NONNULL(failed).getType(), kj::Exception::Type::DISCONNECTED);
}

}  // namespace
}  // namespace dfs
