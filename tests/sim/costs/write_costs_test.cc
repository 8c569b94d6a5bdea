// What writes send to the stores: queued ones go together (C6), and shared blocks are copied there (G7).

#include "tests/sim/restricted_history.h"

#include "fuse-client/vfs/snapshots.h"

namespace dfs {
namespace {

struct WrittenImage {
  // A synced file of one client, and what it should hold.
  WrittenImage(History& cluster, size_t bytes, uint32_t writer = 0)
      : c(cluster), client(writer), file(c.make(client, "image")) {
    for (size_t at = 0; at < bytes; at += kWriteBytesMax)
      put(at, std::min<size_t>(kWriteBytesMax, bytes - at));
    sync(false);
  }
  void put(size_t offset, size_t bytes) {
    std::string part(bytes, static_cast<char>('a' + writes++ % 26));
    text.resize(std::max(text.size(), offset + bytes));
    text.replace(offset, bytes, part);
    auto data = kj::heapArray<kj::byte>(asBytes(part));
    EXPECT_EQ(
        c.world.wait(c.vfs(client).write(file.opened.handle, offset, kj::mv(data), {}, nullptr))
            .err(),
        Errno::OK);
  }
  void sync(bool dataOnly = true) {
    EXPECT_EQ(c.get(c.vfs(client).fsync(file.attr.ino, dataOnly, file.opened.handle)), Errno::OK);
  }
  void snapshot() {
    EXPECT_TRUE(c.get(c.vfs(0).snapshots().create(kRootInode, "s", {})).ok());
    kept = text;
  }
  std::string contentsIn(InodeId directory) {
    auto& reader = c.vfs(1 - client);
    auto handle =
        c.get(reader.open(c.get(reader.lookup(directory, "image"))->ino, O_RDONLY, {}))->handle;
    std::string all;
    for (;;) {
      auto got = c.get(reader.read(handle, all.size(), kReadBytesMax));
      if (!got.ok() || got->size() == 0) return all;
      all.append(got->asChars().begin(), got->size());
    }
  }
  bool isIntact() { return contentsIn(kRootInode) == text; }
  bool snapshotIsIntact() {
    return contentsIn(c.get(c.vfs(1 - client).past().directoryAt(kRootInode, "s"))->ino) == kept;
  }

  struct Cost {
    uint64_t storeCalls, bytesMoved, nameCalls;
  };
  Cost cost() {
    // Since the last call.
    auto stores = c.statistics(client)["stores"];
    Cost now{stores["calls"],
             stores["bytesRead"].get<uint64_t>() + stores["bytesWritten"].get<uint64_t>(),
             c.nameCalls(client)};
    auto before = std::exchange(counted, now);
    return {now.storeCalls - before.storeCalls, now.bytesMoved - before.bytesMoved,
            now.nameCalls - before.nameCalls};
  }

  History& c;
  const uint32_t client;
  const Vfs::Created file;
  std::string text, kept;
  uint32_t writes = 0;
  Cost counted{};
};

constexpr size_t kImageBlock = 64U << 10;
const SimShape kLargeImageBlocks{.replicas = 2, .delaysNames = true};
const SimShape kSmallImageBlocks{.replicas = 2, .blockBytes = kImageBlock, .delaysNames = true};

TEST(WriteCosts, PagesOfOneBlockAndTheirSyncAreOneCall) {
  History c(kLargeImageBlocks);
  WrittenImage image(c, kBlockBytes);
  image.cost();
  auto& disk = c.machineOf("store1").disk;
  auto flushes = disk.syncCount();
  for (size_t i = 0; i < 8; ++i) image.put(i * 3 % 8 * (kBlockBytes / 8), 4096);
  image.sync();
  auto cost = image.cost();
  EXPECT_EQ(cost.storeCalls, 1U);
  EXPECT_EQ(cost.bytesMoved, 8 * 4096U);
  EXPECT_EQ(disk.syncCount() - flushes, 1U);
  c.restartAfterPowerCut();
  EXPECT_TRUE(image.isIntact());
}

TEST(WriteCosts, ManyWritesWithinUnitsAndPastTheEndFillWholeUpdates) {
  History c(kLargeImageBlocks);
  WrittenImage image(c, 100'000);
  image.cost();
  for (size_t i = 0; i < 600; ++i) image.put(i * 7 % 600 * 300, 100);
  image.sync();
  EXPECT_EQ(image.cost().storeCalls, 3U);
  EXPECT_TRUE(image.isIntact());
}

TEST(WriteCosts, SequentialOverwritesArriveInLargePieces) {
  History c(kLargeImageBlocks);
  WrittenImage image(c, kBlockBytes);
  for (size_t bytes : {5000, 128 << 10}) {
    image.cost();
    for (size_t at = 0; at + bytes <= kBlockBytes; at += bytes) image.put(at, bytes);
    image.sync();
    EXPECT_LE(image.cost().storeCalls, 6U) << bytes;
  }
  EXPECT_TRUE(image.isIntact());
}

TEST(WriteCosts, AfterASnapshotOnlyNewBytesTravelAndIdsComeTogether) {
  History c(kSmallImageBlocks);
  WrittenImage image(c, 40 * kImageBlock + 5000);
  image.snapshot();
  image.cost();
  for (size_t i = 0; i < 40; ++i) {
    image.put(i * kImageBlock + 4000, 200);
    c.pass(30);
  }
  image.put(image.text.size() + 10, 200);
  image.sync();
  auto cost = image.cost();
  EXPECT_EQ(cost.bytesMoved, 41 * 200U);
  EXPECT_LE(cost.nameCalls, 8U);
  c.restartAfterPowerCut();
  EXPECT_TRUE(image.isIntact());
  EXPECT_TRUE(image.snapshotIsIntact());
}

TEST(WriteCosts, ARestrictedClientSendsOnlyNewBytesToo) {
  Restricted c;
  c.restrict({.rootSquash = true});
  ASSERT_TRUE(
      c.get(c.vfs(0).setattr(kRootInode, {.mode = true, .to = {.mode = 0777}}, nullptr, {})).ok());
  WrittenImage image(c, 100'000, 1);
  image.snapshot();
  image.cost();
  image.put(5000, 200);
  image.sync();
  EXPECT_EQ(image.cost().bytesMoved, 200U);
  EXPECT_TRUE(image.isIntact());
  EXPECT_TRUE(image.snapshotIsIntact());
}

TEST(CopyAtTheStores, IdsOnNamedChainsAreBounded) {
  Restricted c;
  auto session = c.raw(0);
  auto view = c.view();
  auto chain = static_cast<uint32_t>(KJ_ASSERT_NONNULL(view).chains.begin()->first.value);
  auto allot = [&](const std::vector<uint32_t>& chains, uint32_t blocks) {
    auto request = session->server.allotRequest();
    request.setOnChains(kj::arrayPtr(chains.data(), chains.size()));
    request.setBlocks(blocks);
    return session->ask(request);
  };
  auto answer = allot({chain, UINT32_MAX, chain}, 30);
  ASSERT_EQ(answer.getRanges().size(), 1U);
  EXPECT_EQ(answer.getRanges()[0].getChain(), chain);
  EXPECT_EQ(answer.getRanges()[0].getCount(), 10U);
  EXPECT_EQ(allot({UINT32_MAX}, 1).getErr(), Errno::INVAL);
  EXPECT_EQ(allot({chain}, 1'000'000).getErr(), Errno::INVAL);
  EXPECT_EQ(allot(std::vector<uint32_t>(2000, chain), 2000).getErr(), Errno::INVAL);
}

TEST(CopyAtTheStores, WhatWasCutOffTheBaseStaysAway) {
  History c(kSmallImageBlocks);
  WrittenImage image(c, kImageBlock);
  image.snapshot();
  SetAttr cut{.size = true, .to = {.size = 5000}};
  ASSERT_TRUE(c.get(c.vfs(0).setattr(image.file.attr.ino, cut, nullptr, {})).ok());
  image.text.resize(5000);
  image.put(100, 10);
  image.put(30'000, 10);
  EXPECT_TRUE(image.isIntact());
  EXPECT_TRUE(image.snapshotIsIntact());
}

TEST(CopyAtTheStores, OneThatIsLostBeforeItsSyncIsMadeAgain) {
  History c(kSmallImageBlocks);
  WrittenImage image(c, kImageBlock);
  image.snapshot();
  image.put(100, 10);
  c.pass(100);
  for (uint32_t i : {0, 1}) c.powerCutStore(i);
  c.startAll();
  ASSERT_TRUE(c.waitHealthy(60'000));
  EXPECT_FALSE(c.lossTold(image.file));
  EXPECT_TRUE(image.isIntact());
  EXPECT_TRUE(image.snapshotIsIntact());
}

TEST(CopyAtTheStores, OutlivesAStoreThatDiesAtAnyMoment) {
  for (uint32_t ms = 0; ms < 40; ms += 5) {
    History c(kSmallImageBlocks);
    WrittenImage image(c, 4 * kImageBlock);
    image.snapshot();
    for (size_t i = 0; i < 12; ++i) image.put(i * 20'000, 5000);
    c.pass(ms);
    c.powerCutStore(ms % 2);
    image.sync();
    EXPECT_TRUE(image.isIntact()) << ms;
    EXPECT_TRUE(image.snapshotIsIntact()) << ms;
  }
}

}  // namespace
}  // namespace dfs
