// Prefetching of small files (M14): what it saves, what it may waste, and that it is never stale.

#include "fuse-client/meta/metadata_cache.h"
#include "tests/sim/history.h"

#include <fcntl.h>

#include <map>
#include <string>
#include <vector>

namespace dfs {
namespace {

struct SmallFiles : History {
  // Client 0 writes, and client 1 reads.
  explicit SmallFiles(uint64_t memoryBytes = kMountMemory, uint64_t seed = 7)
      : History({.stores = 1, .replicas = 1, .delaysNames = true, .mountMemoryBytes = memoryBytes},
                true, seed) {
    pass(2'000);
    top = get(vfs(0).mkdir(kRootInode, "top", 0777, {}))->ino;
  }

  void makeTree(size_t directoryCount, size_t filesEach, size_t bytes) {
    for (size_t d = 0; d < directoryCount; ++d) {
      auto parent = d % 4 == 0 ? top : directories.back();
      directories.push_back(get(vfs(0).mkdir(parent, "d" + std::to_string(d), 0777, {}))->ino);
      for (size_t f = 0; f < filesEach; ++f) {
        auto made = *get(vfs(0).create(directories.back(), std::to_string(f), 0644, O_RDWR, {}));
        auto& text = texts[made.attr.ino] = std::to_string(files.size());
        text.resize(bytes, '.');
        EXPECT_EQ(write(0, made.opened.handle, text), Errno::OK);
        EXPECT_EQ(get(vfs(0).release(made.opened.handle)), Errno::OK);
        files.push_back(made.attr.ino);
      }
    }
    remountWriter();
  }
  void remountWriter() {
    get(vfs(0).detach().then([]() { return 0; }));
    killClient(0);
    startClient(0);
    pass(3'000);
  }
  void overwrite(uint32_t client, InodeId ino, const std::string& text) {
    auto handle = get(vfs(client).open(ino, O_RDWR, {}))->handle;
    EXPECT_EQ(write(client, handle, text), Errno::OK);
    EXPECT_EQ(get(vfs(client).release(handle)), Errno::OK);
    texts[ino].replace(0, text.size(), text);
  }

  std::vector<Listing> list(InodeId directory) {
    auto handle = *get(vfs(1).opendir(directory));
    auto page = get(vfs(1).readdir(directory, handle, MetadataCache::kFirstCookie, 1000, true));
    vfs(1).releasedir(handle);
    return kj::mv(*page);
  }
  void find(InodeId directory, std::vector<InodeId>& found) {
    for (const auto& entry : list(directory)) {
      if (entry.kind == schema::Kind::DIRECTORY) {
        find(entry.ino, found);
      } else {
        found.push_back(entry.ino);
      }
    }
  }
  std::vector<InodeId> find() {
    std::vector<InodeId> found;
    find(top, found);
    return found;
  }
  void cat(InodeId ino) {
    auto handle = get(vfs(1).open(ino, O_RDONLY, {}))->handle;
    auto data = get(vfs(1).read(handle, 0, 1U << 16));
    EXPECT_TRUE(data.ok() && dfs::textOf(*data) == texts.at(ino)) << ino.value;
    EXPECT_EQ(get(vfs(1).release(handle)), Errno::OK);
    bytesUsed += texts.at(ino).size();
  }
  uint64_t bytesFetched() { return statistics(1)["stores"]["bytesRead"]; }

  InodeId top;
  std::vector<InodeId> directories, files;  // in the order of creation
  std::map<InodeId, std::string> texts;
  uint64_t bytesUsed = 0;
};

TEST(SmallReadHistories, M14RunsGoOnIntoTheNextDirectories) {
  for (bool isWalk : {true, false}) {
    SmallFiles c;
    c.makeTree(60, 5, 1'000);
    auto found = c.find();
    ASSERT_EQ(found.size(), 300U);
    for (auto ino : isWalk ? found : c.files) c.cat(ino);
    EXPECT_LE(c.storeCalls(1), 20U) << isWalk;
    EXPECT_EQ(c.bytesFetched(), c.bytesUsed) << isWalk;
  }
}

TEST(SmallReadHistories, M14ADirectoryInAnyOrderTakesAboutTwoCalls) {
  // As a program imports its modules.
  SmallFiles c;
  c.makeTree(30, 11, 1'000);
  c.find();
  for (size_t d = 0; d < 30; ++d) {
    for (size_t f = 0; f < 9; ++f) c.cat(c.files[d * 7 % 30 * 11 + (f * 5 + 3) % 11]);
  }
  EXPECT_LE(c.storeCalls(1), 70U);
}

TEST(SmallReadHistories, M14ALargeDirectoryInAnyOrderTakesFewCalls) {
  SmallFiles c;
  c.makeTree(1, 600, 1'000);
  c.find();
  for (size_t i = 0; i < 600; ++i) c.cat(c.files[i * 257 % 600]);
  EXPECT_LE(c.storeCalls(1), 20U);
  EXPECT_LE(c.bytesFetched(), c.bytesUsed * 11 / 10);  // the last ones expire before they are read
}

TEST(SmallReadHistories, M14OfALargeDirectoryTheNeighborsOnDiskAreFetched) {
  SmallFiles c;
  c.makeTree(1, 600, 1'000);
  c.find();
  for (size_t i : {290, 300}) c.cat(c.files[i]);
  c.pass(100);
  auto before = c.storeCalls(1);
  for (size_t i = 205; i < 400; i += 10) c.cat(c.files[i]);
  EXPECT_EQ(c.storeCalls(1), before);
}

TEST(SmallReadHistories, M14LittleCreditIsSpentOnTheNeighborsToo) {
  SmallFiles c(16U << 20);  // a guess may take six of these files
  c.makeTree(1, 300, 40'000);
  c.find();
  for (size_t i : {100, 150}) c.cat(c.files[i]);
  c.pass(100);
  auto before = c.storeCalls(1);
  for (size_t i : {148, 149, 152}) c.cat(c.files[i]);
  EXPECT_EQ(c.storeCalls(1), before);
}

TEST(SmallReadHistories, M14TwoFilesOfEachDirectoryDoNotPullInTheRest) {
  SmallFiles c(8U << 20);
  c.makeTree(150, 6, 8'000);
  for (size_t i = 0; i < 150; ++i) {
    auto d = i * 37 % 150;
    c.list(c.directories[d]);
    for (size_t f : {4, 1}) c.cat(c.files[d * 6 + f]);
  }
  EXPECT_GT(c.bytesFetched(), c.bytesUsed);
  EXPECT_LE(c.bytesFetched(), c.bytesUsed * 3 / 2);
}

TEST(SmallReadHistories, M14RandomAccessUsesUpTheCreditAndARunEarnsItBack) {
  constexpr uint64_t kMemoryBytes = 8U << 20;
  SmallFiles c(kMemoryBytes);
  c.makeTree(1, 900, 8'000);
  auto found = c.find();
  for (size_t i = 0; i < 200; ++i) {
    c.cat(c.files[i * 257 % 900]);
    ASSERT_LE(c.bytesFetched(), c.bytesUsed * 3 / 2 + kMemoryBytes / 32);
  }
  EXPECT_LE(c.bytesFetched(), c.bytesUsed * 3 / 2);
  std::vector<InodeId> unread(found);
  for (size_t i = 0; i < 200; ++i) std::erase(unread, c.files[i * 257 % 900]);
  auto before = c.storeCalls(1);
  for (auto ino : unread) c.cat(ino);
  EXPECT_LE(c.storeCalls(1) - before, unread.size() / 3);
}

TEST(SmallReadHistories, M14RecallsNoLeaseAndUpdatesNoAccessTime) {
  SmallFiles c;
  c.makeTree(1, 20, 1'000);
  auto found = c.find();
  auto atime = c.get(c.vfs(0).getattr(found[10]))->atime;
  auto handle = c.get(c.vfs(0).open(found[5], O_RDWR, {}))->handle;
  ASSERT_EQ(c.write(0, handle, "held"), Errno::OK);
  for (size_t i = 0; i < 4; ++i) c.cat(found[i]);
  c.pass(20);
  EXPECT_EQ(c.bytesFetched(), 19'000U);
  c.world.network.cut(c.clientName(0), "names");
  EXPECT_TRUE(c.get(c.writing(0, handle, "still"), 500).ok());
  c.world.network.heal(c.clientName(0), "names");
  c.pass(5'000);
  EXPECT_EQ(c.get(c.vfs(0).getattr(found[10]))->atime, atime);
}

TEST(SmallReadHistories, M1APrefetchedFileIsNotServedAfterAnOverwrite) {
  SmallFiles c;
  c.makeTree(1, 20, 1'000);
  auto found = c.find();
  for (size_t i = 0; i < 2; ++i) c.cat(found[i]);
  c.pass(100);
  ASSERT_EQ(c.bytesFetched(), 20'000U);
  for (auto ino : found) c.overwrite(0, ino, "new");
  c.remountWriter();
  for (size_t i = 0; i < 20; ++i)
    ASSERT_TRUE(c.get(c.vfs(1).lookup(c.directories[0], std::to_string(i))).ok());
  for (size_t i = 20; i > 0; --i) c.cat(found[i - 1]);
}

TEST(SmallReadHistories, M14ReadsSeeEveryOverwrite) {
  // The oracle is a map of strings. Overwrites keep block and size, and overtake prefetches.
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    SCOPED_TRACE(seed);
    SmallFiles c(kMountMemory, seed);
    SimRandom random(seed);
    c.makeTree(4, 10, 100);
    for (int round = 0; round < 25; ++round) {
      auto found = c.find();
      const auto& order = random.chance(50) ? found : c.files;
      auto next = random.between(0, order.size() - 1);
      for (auto n = random.between(1, 8); n > 0; --n) c.cat(order[next++ % order.size()]);
      bool isCutOff = random.chance(15);
      if (isCutOff) c.isolate(c.clientName(1));
      auto writer = !isCutOff && random.chance(20) ? 1U : 0U;
      for (auto n = random.between(1, 6); n > 0; --n) {
        auto ino = order[(next + random.between(0, 5)) % order.size()];
        c.overwrite(writer, ino, "round " + std::to_string(round));
        if (writer == 0) continue;
        c.cat(ino);
        EXPECT_TRUE(c.get(c.vfs(0).getattr(ino)).ok());  // recalls it, before the reader is cut off
      }
      if (isCutOff) c.unisolate(c.clientName(1));
      if (random.chance(30)) c.remountWriter();
      if (random.chance(50)) c.find();
      for (auto n = random.between(1, 8); n > 0; --n) c.cat(order[next++ % order.size()]);
    }
    EXPECT_GT(c.bytesFetched(), 100 * c.storeCalls(1)) << "nothing was prefetched";
  }
}

}  // namespace
}  // namespace dfs
