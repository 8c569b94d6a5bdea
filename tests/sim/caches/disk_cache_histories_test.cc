// The disk cache (M15): what it saves, what it keeps, and that nothing in it is trusted.

#include "fuse-client/disk_cache/disk_cache.h"
#include "tests/sim/stripe_history.h"

#include <map>
#include <string>
#include <vector>

namespace dfs {
namespace {

constexpr uint64_t kMiB = 1 << 20;

void remountCleanly(History& history, uint32_t client) {
  history.get(history.vfs(client).detach().then([]() { return 0; }));
  history.killClient(client);
  history.startClient(client);
  history.pass(1'000);
}

uint64_t bytesFetchedBy(History& history, const std::function<void()>& work) {
  uint64_t before = history.statistics(1)["stores"]["bytesRead"];
  work();
  return history.statistics(1)["stores"]["bytesRead"].get<uint64_t>() - before;
}

struct CachedFiles : History {
  // Client 0 writes, and the others read.
  explicit CachedFiles(uint64_t cacheBytes = 64 * kMiB, uint64_t seed = 7)
      : History({.stores = 1,
                 .clients = 3,
                 .replicas = 1,
                 .delaysNames = true,
                 .diskCacheBytes = cacheBytes},
                true, seed) {
    quietLog();
    pass(2'000);
  }

  std::vector<InodeId> makeFiles(size_t count, size_t bytes) {
    std::vector<InodeId> files;
    auto directory = get(vfs(0).mkdir(kRootInode, std::to_string(texts.size()), 0777, {}))->ino;
    while (files.size() < count) {
      auto made = *get(vfs(0).create(directory, std::to_string(files.size()), 0644, O_RDWR, {}));
      get(vfs(0).release(made.opened.handle));
      files.push_back(made.attr.ino);
      directories[made.attr.ino] = directory;
      for (size_t at = 0; at < bytes; at += kMiB)
        overwrite(made.attr.ino, at, std::min(kMiB, bytes - at));
    }
    remountCleanly(*this, 0);
    return files;
  }
  void overwrite(InodeId ino, size_t offset, size_t bytes) {
    std::string text(bytes, 0);
    for (size_t at = 0; at < bytes; at += 61) text[at] = static_cast<char>(random.next());
    auto handle = get(vfs(0).open(ino, O_RDWR, {}))->handle;
    EXPECT_TRUE(
        get(vfs(0).write(handle, offset, kj::heapArray(labelToWire(text)), {}, nullptr)).ok());
    EXPECT_EQ(get(vfs(0).release(handle)), Errno::OK);
    texts[ino].resize(std::max(texts[ino].size(), offset + bytes));
    texts[ino].replace(offset, bytes, text);
  }
  void truncate(InodeId ino, size_t size) {
    SetAttr set;
    set.size = true;
    set.to.size = size;
    EXPECT_TRUE(get(vfs(0).setattr(ino, set, nullptr, {})).ok());
    texts[ino].resize(size);
  }
  void check(uint32_t client, InodeId ino, size_t offset, uint32_t bytes, ReadHow how = {}) {
    auto handle = get(vfs(client).open(ino, O_RDONLY, {}))->handle;
    auto data = get(vfs(client).read(handle, offset, bytes, how));
    ASSERT_TRUE(data.ok()) << nameOf(data.err()).cStr();
    const auto& text = texts[ino];
    EXPECT_TRUE(labelFromWire(*data) == text.substr(std::min(offset, text.size()), bytes))
        << ino.value << " at " << offset;
    get(vfs(client).release(handle));
  }
  uint64_t fetchedFor(const std::vector<InodeId>& files, ReadHow how = {}) {
    return bytesFetchedBy(*this, [&]() {
      auto handle = *get(vfs(1).opendir(directories.at(files[0])));
      EXPECT_TRUE(get(vfs(1).readdir(directories.at(files[0]), handle, 0, 1000, true)).ok());
      vfs(1).releasedir(handle);
      for (auto ino : files) {
        for (size_t at = 0; at < texts[ino].size(); at += kMiB) check(1, ino, at, kMiB, how);
      }
      pass(100);
    });
  }
  std::string trouble() { return statistics(1)["cache"]["trouble"]; }

  SimRandom random{world.random.next()};
  std::map<InodeId, std::string> texts;
  std::map<InodeId, InodeId> directories;
};

TEST(DiskCacheHistories, M15ANewMountFetchesOnlyChecksums) {
  for (size_t bytes : {size_t{1'000}, size_t{110'000}, 9 * kMiB + 17}) {
    CachedFiles h;
    auto files = h.makeFiles(std::min<size_t>(100, 20 * kMiB / bytes), bytes);
    EXPECT_GE(h.fetchedFor(files), files.size() * bytes);
    remountCleanly(h, 1);
    EXPECT_LE(h.fetchedFor(files), files.size() * bytes / 100) << bytes;
    if (bytes == 1'000) EXPECT_LE(h.storeCalls(1), 10U);
  }
}

TEST(DiskCacheHistories, M15OnlyChangedUnitsAreFetchedAndOnlyOnce) {
  CachedFiles h;
  auto files = h.makeFiles(1, 6 * kMiB);
  h.fetchedFor(files);
  auto sums = h.fetchedFor(files);
  h.overwrite(files[0], 5 * kMiB + kUnitBytes, kUnitBytes);
  EXPECT_EQ(h.fetchedFor(files), sums + kUnitBytes);
  remountCleanly(h, 1);
  EXPECT_EQ(h.fetchedFor(files), sums);
}

TEST(DiskCacheHistories, M15PrefetchedSmallFilesAreValidatedToo) {
  CachedFiles h;
  auto files = h.makeFiles(40, 5'000);
  h.fetchedFor(files);
  for (auto ino : files) h.overwrite(ino, 4'500, 100);
  for (uint32_t client : {0, 1}) remountCleanly(h, client);
  EXPECT_LE(h.fetchedFor(files), 40U * 1'000);
}

TEST(DiskCacheHistories, M15ColdBlocksAreValidatedByTheirManifests) {
  auto shape = StripeHistory::shapeWith(4);
  shape.blockBytes = kBlockBytes;
  shape.diskCacheBytes = 64 * kMiB;
  StripeHistory h(shape, 0);
  while (h.expected.size() < 6 * kMiB) {
    h.expected.resize(h.expected.size() + 1'000'003);
    ASSERT_EQ(h.overwrite(h.expected.size() - 1'000'003, 1'000'003), Errno::OK);
  }
  EXPECT_TRUE(h.isIntact());
  h.makeCold({2, 1});
  remountCleanly(h, 1);
  auto readAll = [&h]() { EXPECT_TRUE(h.isIntact()); };
  EXPECT_LE(bytesFetchedBy(h, readAll), h.expected.size() / 100);
  EXPECT_EQ(h.get<std::string>(h.reading(5'000, 70'000)), h.expected.substr(5'000, 65'000));
  ASSERT_EQ(h.overwrite(kMiB, kUnitBytes), Errno::OK);
  h.makeCold({2, 1});
  EXPECT_LE(bytesFetchedBy(h, readAll), 128U << 10);
}

TEST(DiskCacheHistories, M15RepeatedScansOfTwiceItsSizeKeepHitting) {
  for (bool remounts : {false, true}) {
    CachedFiles h(16 * kMiB);
    auto files = h.makeFiles(128, kMiB / 4);
    auto first = h.fetchedFor(files);  // a new mount also prefetches some in vain (M14)
    for (int pass = 0; pass < 3; ++pass) {
      if (remounts) remountCleanly(h, 1);
      EXPECT_LE(h.fetchedFor(files), (remounts ? first : 32 * kMiB) * 6 / 10) << remounts << pass;
    }
    EXPECT_LE(h.cacheDisk.peakBytes, 16 * kMiB);
    EXPECT_LE(h.cacheDisk.bytesWritten, 24 * kMiB);
  }
}

TEST(DiskCacheHistories, M15ShuffledScansOfLargeFilesKeepHitting) {
  CachedFiles h(16 * kMiB);
  auto files = h.makeFiles(32, kMiB);
  h.fetchedFor(files);
  for (int pass = 0; pass < 4; ++pass) {
    for (size_t i = 1; i < files.size(); ++i) std::swap(files[i], files[h.random.below(i + 1)]);
    EXPECT_LE(h.fetchedFor(files), 32 * kMiB * 6 / 10) << pass;
  }
}

TEST(DiskCacheHistories, M15AFullCacheMovesOnToOtherData) {
  CachedFiles h(8 * kMiB);
  auto old = h.makeFiles(10, kMiB);
  std::vector<std::vector<InodeId>> sets{h.makeFiles(4, kMiB), h.makeFiles(4, kMiB)};
  auto isCached = [&h](auto& files) { return h.fetchedFor(files) < kMiB / 10; };
  h.fetchedFor(old);
  for (int pass = 0; pass < 3; ++pass) EXPECT_FALSE(isCached(sets[0]));
  EXPECT_TRUE(isCached(sets[0]));
  h.fetchedFor(sets[1], {.warms = true});
  EXPECT_TRUE(isCached(sets[1]));
  auto next = h.makeFiles(4, kMiB);
  remountCleanly(h, 1);
  h.fetchedFor(next);
  EXPECT_TRUE(isCached(next));
}

TEST(DiskCacheHistories, M15ShortMountsContinueOneSegment) {
  CachedFiles h(4 * kMiB);
  auto files = h.makeFiles(6, 10'000);
  for (auto ino : files) {
    h.check(1, ino, 0, kMiB);
    remountCleanly(h, 1);
  }
  EXPECT_EQ(h.cacheDisk.files.size(), 1U);
  EXPECT_LE(h.fetchedFor(files), 1'000U);
}

TEST(DiskCacheHistories, M15ItGivesRoomBackToItsDiskAndReturns) {
  CachedFiles h;
  h.cacheDisk.diskBytes = 100 * kMiB;
  auto files = h.makeFiles(12, kMiB);
  h.fetchedFor(files);
  // A store on this disk would need 22.5 MiB, and the cache leaves it 5 MiB more.
  h.cacheDisk.otherBytes = 67 * kMiB + kMiB / 2;
  h.pass(21'000);
  EXPECT_LE(h.cacheDisk.usedBytes(), 5 * kMiB);
  EXPECT_GE(h.cacheDisk.usedBytes(), 2 * kMiB);
  h.cacheDisk.otherBytes = 78 * kMiB;
  h.pass(21'000);
  h.fetchedFor(files);
  EXPECT_EQ(h.cacheDisk.usedBytes(), 0U);
  EXPECT_NE(h.trouble().find("free space"), std::string::npos) << h.trouble();
  h.cacheDisk.otherBytes = 0;
  h.pass(21'000);
  h.fetchedFor(files);
  EXPECT_LE(h.fetchedFor(files), kMiB / 10);
}

TEST(DiskCacheHistories, M15ADiskThatHangsDelaysOneRead) {
  CachedFiles h;
  auto files = h.makeFiles(8, kMiB + 1);
  auto msFor = [&h](const std::function<void()>& work) {
    auto beganNs = h.world.time.nowNs();
    work();
    return (h.world.time.nowNs() - beganNs) / 1'000'000;
  };
  auto readAll = [&]() { h.fetchedFor(files); };
  auto usualMs = msFor(readAll) + 200;
  h.cacheDisk.delayUs = 3'600'000'000;
  EXPECT_LT(msFor(readAll), usualMs + DiskCache::kReadPatienceMs);
  EXPECT_NE(h.trouble(), "");
  EXPECT_LT(msFor([&]() { remountCleanly(h, 1); }), 2 * DiskCache::kWritePatienceMs);
  EXPECT_LT(msFor(readAll), usualMs + DiskCache::kLoadPatienceMs);
}

TEST(DiskCacheHistories, M15ManySmallFilesStayWithinTheMemory) {
  CachedFiles h(64 * kMiB);
  h.configureClient = [](uint32_t i, VfsOptions& options) {
    if (i == 1) options.memoryBytes = 400 * 600;  // 600 extents
  };
  remountCleanly(h, 1);
  auto files = h.makeFiles(1'400, 10);
  for (auto ino : files) h.check(1, ino, 0, kMiB);
  h.pass(21'000);
  EXPECT_LE(h.statistics(1)["cache"]["bytes"], 600 * 10);
}

TEST(DiskCacheHistories, M15SharedAndDamagedItReturnsWhatWasWritten) {
  // Method: two readers share a small, faulty cache while files change; every read is compared.
  for (uint64_t seed = 1; seed <= 6 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    CachedFiles h(4 * kMiB, seed);
    h.cacheDisk.faultPercent = seed % 2 == 0 ? 10 : 0;
    auto files = h.makeFiles(3, 700'000);
    std::ranges::copy(h.makeFiles(5, 9'000), std::back_inserter(files));
    auto& random = h.random;
    for (int step = 0; step < 300; ++step) {
      auto ino = files[random.below(files.size())];
      auto offset = random.below(h.texts[ino].size() + 1) / (random.chance(50) ? 1 : UINT32_MAX);
      auto bytes = random.between(1, random.chance(50) ? 10'000 : kMiB);
      uint32_t reader = random.between(1, 2);
      auto dice = random.below(100);
      if (dice < 15) h.overwrite(ino, offset, 1 + bytes / 8);
      if (dice == 15 || dice == 16) h.truncate(ino, offset + random.below(2) * 20'000);
      if (dice == 17) remountCleanly(h, reader);
      h.check(reader, ino, offset, bytes);
    }
    EXPECT_LE(h.cacheDisk.peakBytes, 4 * kMiB);
    EXPECT_GT(h.cacheDisk.bytesWritten, kMiB);
  }
}

}  // namespace
}  // namespace dfs
