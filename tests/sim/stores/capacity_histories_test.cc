// H8, H9: sparse blocks heal, the replica count changes under faults, a disk becomes slow.

#include "fuse-client/vfs/past.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

struct ThinImage : History {
  // A few bytes in the middle and at the end of each block.
  static constexpr uint64_t kBlocks = 100;

  explicit ThinImage(const SimShape& shape) : History(shape), file(make(0, "image")) {
    save("first");
  }

  static uint64_t offsetOf(uint64_t i) { return (i + 1) * (kBlockBytes / 2) - 100; }
  void save(const char* text) {
    for (uint64_t i = 0; i < 2 * kBlocks; ++i) {
      auto data = kj::heapArray<kj::byte>(kj::str(text, i).asBytes());
      ASSERT_TRUE(
          get(vfs(0).write(file.opened.handle, offsetOf(i), kj::mv(data), {}, nullptr)).ok());
    }
    ASSERT_EQ(get(vfs(0).fsync(file.attr.ino, false)), Errno::OK);
  }
  void expect(const char* text) {
    auto handle = open(1, "image");
    for (uint64_t i = 0; i < 2 * kBlocks; ++i) {
      auto wanted = std::string(kUnitBytes, '\0') + text + std::to_string(i);
      auto got = get(vfs(1).read(handle, offsetOf(i) - kUnitBytes, wanted.size()));
      ASSERT_TRUE(got.ok());
      ASSERT_EQ(std::string(got->begin(), got->end()), wanted);
    }
  }
  void setReplicas(uint8_t count) {
    auto connection = get<kj::Own<Connection>>(dialLeader());
    auto door = connection->bootstrap().castAs<schema::NameDoor>();
    auto request = door.adminRequest().send().getAdmin().orderRequest();
    request.setOrder(schema::Admin::Order::SET_REPLICAS);
    request.setReplicas(count);
    ASSERT_EQ(get(request.send().then([](auto answer) { return answer.getErr(); })), Errno::OK);
  }
  bool reachesCopies(uint64_t count) {
    auto reached = [&]() {
      uint64_t bytes = 0;
      for (uint32_t i = 0; i < stores(); ++i) {
        if (!storeRuns(i)) continue;
        auto held = store(i).store().held();
        for (auto& chain : KJ_ASSERT_NONNULL(held)) bytes += chain.second;
      }
      return bytes == count * 2 * kBlocks * kUnitBytes;
    };
    for (int seconds = 0; seconds < 120; ++seconds) {
      pass(1'000);
      if (reached() && says("\"degraded\": 0")) return true;
    }
    return false;
  }
  bool says(const char* words) {
    return get<std::string>(status()).find(words) != std::string::npos;
  }

  Vfs::Created file;
};

TEST(CapacityHistories, AWriteWaitsForSpaceThatIsFreeButNotReportedYet) {
  for (uint64_t pauseMs = 0; pauseMs < kBeatMs; pauseMs += kBeatMs / 4) {
    History c({.stores = 1, .replicas = 1, .storeDiskBytes = 64U << 20});
    ASSERT_TRUE(c.get(c.vfs(0).past().keep(kRootInode, {0, 0}, {})).ok());
    auto file = c.make(0, "f");
    auto writeAt = [&](uint64_t offset) {
      auto data = kj::heapArray<kj::byte>(asBytes(std::string(1U << 20, 'x')));
      return c.get(c.vfs(0).write(file.opened.handle, offset, kj::mv(data), {}, nullptr)).err();
    };
    uint64_t size = 0;
    while (writeAt(size) == Errno::OK) size += 1U << 20;
    ASSERT_EQ(c.get(c.vfs(0).fsync(file.attr.ino, false)), Errno::OK);
    c.machineOf(c.storeName(0)).disk.setCapacity(62U << 20);  // into the reserve
    c.pass(1'000);
    ASSERT_EQ(writeAt(size), Errno::NO_SPACE);

    SetAttr empty;
    empty.size = true;
    ASSERT_TRUE(c.get(c.vfs(0).setattr(file.attr.ino, empty, nullptr, {})).ok());
    while (c.store(0).store().space().freeBytes < size) c.pass(1);
    c.pass(pauseMs);
    EXPECT_EQ(writeAt(0), Errno::OK) << pauseMs;
  }
}

TEST(CapacityHistories, AbandonedWritesDoNotWaitForTheSpaceOfTheirOwnFile) {
  // As in an upload that does not fit: the first refusal ends it, with more writes under way.
  History c({.stores = 1, .replicas = 1, .storeDiskBytes = 64U << 20});
  auto& vfs = c.vfs(0);
  auto file = c.make(0, "");
  auto writeAt = [&](uint64_t offset) {
    auto data = kj::heapArray<kj::byte>(asBytes(std::string(1U << 20, 'x')));
    return vfs.write(file.opened.handle, offset, kj::mv(data), {}, nullptr);
  };
  uint64_t size = 0;
  while (c.get(writeAt(size)).ok()) size += 1U << 20;
  ASSERT_EQ(c.get(vfs.fsync(file.attr.ino, false)), Errno::OK);
  c.world.network.cut(c.clientName(0), c.storeName(0));
  for (uint64_t i = 0; i < 4; ++i) auto abandoned = writeAt(size + (i << 20));
  ASSERT_EQ(c.get(vfs.release(file.opened.handle)), Errno::OK);
  vfs.forget(file.attr.ino, 1);
  c.pass(100);
  c.world.network.heal(c.clientName(0), c.storeName(0));
  c.pass(8'000);
  EXPECT_GT(c.store(0).store().space().freeBytes, size);
}

TEST(CapacityHistories, R9AStoreThatGoesDownFullCountsAsFullUntilItReturns) {
  constexpr uint64_t kDiskBytes = 256U << 20;
  History c({.stores = 2, .replicas = 2, .storeDiskBytes = kDiskBytes});
  auto file = c.make(0, "f");
  auto allocate = [&]() {
    return c.get(
        c.vfs(0).fallocate(file.opened.handle, SpaceChange::ALLOCATE, 0, 1U << 20, false, nullptr));
  };
  auto& disk = c.machineOf(c.storeName(1)).disk;
  disk.setCapacity(disk.usedBytes());
  c.pass(2'000);
  ASSERT_EQ(c.get(c.vfs(0).statfs(kRootInode))->bytesFree, 0U);

  c.killStore(1);
  disk.setCapacity(kDiskBytes);
  c.pass(10'000);
  EXPECT_EQ(c.get(c.vfs(0).statfs(kRootInode))->bytesFree, 0U);
  EXPECT_EQ(allocate(), Errno::NO_SPACE);

  c.startStore(1);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.pass(2'000);
  EXPECT_EQ(allocate(), Errno::OK);
}

TEST(CapacityHistories, SparseBlocksHealAndStaySparse) {
  ThinImage c({.stores = 3, .replicas = 2, .replaceAfterMs = 5'000});
  c.killStore(1);
  ASSERT_TRUE(c.reachesCopies(2));
  c.killStore(0);
  c.expect("first");
}

TEST(CapacityHistories, H9AChangeOfTheReplicaCountOutlastsPowerCuts) {
  ThinImage c({.stores = 3, .replicas = 1});
  auto chains = KJ_ASSERT_NONNULL(c.view()).chains.size();
  for (uint8_t count : {3, 2}) {
    c.setReplicas(count);
    c.powerCutNames();
    c.startNames();
    auto text = count == 3 ? "raise" : "lower";
    c.save(text);
    c.powerCutStore(count - 1);
    c.startAll();
    ASSERT_TRUE(c.reachesCopies(count));
    c.expect(text);
  }
  EXPECT_EQ(KJ_ASSERT_NONNULL(c.view()).chains.size(), chains);
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

TEST(CapacityHistories, H8ASlowDiskIsNamedAndAvoidedUntilItRecovers) {
  ThinImage c({.stores = 2, .replicas = 2});
  auto readsAtSlowStore = [&c]() {
    auto total = [&c]() {
      auto text = c.store(1).metrics();
      return std::stoul(text.substr(text.find(' ', text.find("\ndfs_store_reads_total"))));
    };
    auto before = total();
    c.expect("first");
    return total() - before;
  };
  c.machineOf("store2").disk.setDelayUs(300'000, 300'000, 300'000, 300'000);
  c.pass(25'000);
  EXPECT_TRUE(c.says("store2 is slow: its disk"));
  EXPECT_LT(readsAtSlowStore(), 10u);  // the first, and probes; its share would be 100
  c.machineOf("store2").disk.setDelayUs(5, 60, 100, 3000);
  for (int seconds = 0; seconds < 30 && readsAtSlowStore() < 50; ++seconds) c.pass(1'000);
  EXPECT_GE(readsAtSlowStore(), 50u);
  EXPECT_FALSE(c.says("STORE_SLOW"));
}

}  // namespace
}  // namespace dfs
