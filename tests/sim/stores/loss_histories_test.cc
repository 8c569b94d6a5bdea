// B5, B6: lost bytes stay an error whatever is done to their file, and replicas are repaired unit by unit.

#include "tests/sim/history.h"

namespace dfs {
namespace {

struct Lossy : History {
  // One file of kUnits units, the last one short. Client 0 changes it and client 1 reads it.
  static constexpr uint32_t kUnit = kUnitBytes, kUnits = 8, kSize = kUnits * kUnit - 100;
  using File = Vfs::Created;

  explicit Lossy(uint32_t storeCount = 2)
      : History({.stores = storeCount, .clients = 2, .replicas = 2}), file(make(0, "f")) {
    for (uint32_t i = 0; i < kSize; ++i) text += static_cast<char>(world.random.next());
    EXPECT_EQ(put(file, 0, text), Errno::OK);
    pass(40'000);  // until the intent logs no longer hold these bytes
  }

  Errno put(const File& to, uint64_t offset, const std::string& bytes) {
    auto data = kj::heapArray(reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size());
    WriteHow how;
    how.durable = true;
    return get(vfs(0).write(to.opened.handle, offset, kj::mv(data), how, nullptr)).err();
  }
  Errno putUnit(const File& to, uint32_t unit) {
    return put(to, unit * kUnit, std::string(kUnit, 'n'));
  }
  void resize(uint64_t size) {
    SetAttr set;
    set.size = true;
    set.to.size = size;
    EXPECT_TRUE(get(vfs(0).setattr(file.attr.ino, set, file.opened.handle, {})).ok());
  }
  File clone() {
    auto copy = make(0, "clone");
    EXPECT_TRUE(
        get(vfs(0).copyRange(file.opened.handle, 0, copy.opened.handle, 0, kBlockBytes, nullptr))
            .ok());
    return copy;
  }

  std::string units(const char* name = "f") {
    // A character for each: '.' as at first, 'n' new, '0' zeros, 'E' an error, '?' anything else.
    auto handle = open(1, name);
    std::string all;
    for (uint32_t at = 0; all.size() < 100; at += kUnit) {
      auto got = get(vfs(1).read(handle, at, kUnit));
      if (got.ok() && got->size() == 0) break;
      auto bytes = got.ok() ? std::string(got->begin(), got->end()) : "";
      auto only = [&](char c) { return bytes.find_first_not_of(c) == std::string::npos; };
      bool original = at < kSize && text.compare(at, bytes.size(), bytes) == 0;
      all += !got.ok() ? 'E' : original ? '.' : only('n') ? 'n' : only(0) ? '0' : '?';
    }
    EXPECT_EQ(get(vfs(1).release(handle)), Errno::OK);
    return all;
  }

  void rotUnit(uint32_t i, uint32_t unit) {
    auto& disk = machineOf(storeName(i)).disk;
    for (auto& path : disk.files()) {
      if (path.find("/segments/64k-") != std::string::npos) disk.flipBit(path, unit * kUnit + 9, 1);
    }
  }
  void rotEverywhere(uint32_t unit) {
    for (uint32_t i = 0; i < stores(); ++i) rotUnit(i, unit);
  }
  void eraseOn(uint32_t i) {
    for (auto block : store(i).store().list(BlockId(), 10))
      EXPECT_EQ(get(store(i).store().erase(block)), Errno::OK);
  }
  void removeHolders() {
    for (uint32_t i = 0; i < stores(); ++i) {
      if (store(i).store().blockCount() != 0) killStore(i);
    }
    pass(5'000);
    for (uint32_t i = 0; i < stores(); ++i) {
      if (storeRuns(i)) continue;
      EXPECT_EQ(get<Errno>(commands.order(i, schema::Admin::Order::REMOVE, 0, true)), Errno::OK);
    }
    pass(20'000);
  }
  bool says(const std::string& words, uint64_t afterMs = 8'000) {
    pass(afterMs);
    return get<std::string>(status()).find(words) != std::string::npos;
  }

  File file;
  std::string text;
};

TEST(LossHistories, B5AMissingBlockIsAnErrorUntilEachPartIsOverwritten) {
  Lossy c(4);
  c.removeHolders();
  EXPECT_TRUE(c.says("1 file is damaged"));
  EXPECT_EQ(c.put(c.file, c.kSize, "appended"), Errno::IO);
  EXPECT_EQ(c.put(c.file, 10, "inside"), Errno::IO);
  EXPECT_EQ(c.putUnit(c.file, 1), Errno::OK);
  auto hole = c.get(c.vfs(0).seek(c.file.opened.handle, 0, false));
  EXPECT_EQ(hole->orDefault(0), c.kSize);
  EXPECT_EQ(c.get(c.vfs(0).fallocate(c.file.opened.handle, SpaceChange::PUNCH, 3 * c.kUnit, c.kUnit,
                                     true, nullptr)),
            Errno::OK);
  EXPECT_EQ(c.putUnit(c.file, 9), Errno::OK);
  EXPECT_EQ(c.units(), "EnE0EEEE0n");
  for (uint32_t i = 0; i < c.stores(); ++i) {
    if (!c.storeRuns(i)) continue;
    c.powerCutStore(i);
    c.startStore(i);
  }
  c.killNames();
  c.startNames();
  EXPECT_TRUE(c.says("1 file is damaged", 20'000));
  EXPECT_EQ(c.units(), "EnE0EEEE0n");
  for (uint32_t unit : {7, 0, 2, 4, 5, 6}) EXPECT_EQ(c.putUnit(c.file, unit), Errno::OK);
  EXPECT_EQ(c.units(), "nnn0nnnn0n");
  EXPECT_FALSE(c.says("\"critical\": true"));
}

TEST(LossHistories, B5AReplicaThatLacksABlockDoesNotReplaceAGoodOne) {
  Lossy c;
  for (uint32_t i : {0, 1}) {
    c.eraseOn(i);
    EXPECT_EQ(c.putUnit(c.file, 2 + i), Errno::OK);
  }
  EXPECT_EQ(c.units(), "..nn....");
}

TEST(LossHistories, B5TheIntactStartOfAShortBlockIsNeverGivenUp) {
  Lossy c;
  for (uint32_t i : {0, 1}) c.eraseOn(i);
  for (uint32_t at : {0, 10}) EXPECT_EQ(c.put(c.file, at, std::string(10, 'n')), Errno::OK);
  EXPECT_EQ(c.putUnit(c.file, 3), Errno::IO);
  c.resize(20);
  EXPECT_EQ(c.units(), "n");
}

TEST(LossHistories, B5RottenUnitsAreOverwrittenOrCutOff) {
  Lossy c;
  for (uint32_t unit : {2, 7}) c.rotEverywhere(unit);
  EXPECT_EQ(c.put(c.file, c.kSize, "appended"), Errno::IO);
  EXPECT_EQ(c.put(c.file, 7 * c.kUnit, std::string(c.kSize % c.kUnit, 'n')), Errno::OK);
  EXPECT_EQ(c.units(), "..E....n");
  c.resize(2 * c.kUnit + 50);
  EXPECT_EQ(c.putUnit(c.file, 4), Errno::OK);
  EXPECT_EQ(c.units(), "..E0n");
  EXPECT_TRUE(c.says("1 file is damaged"));
  c.resize(2 * c.kUnit);
  c.resize(4 * c.kUnit);
  EXPECT_EQ(c.units(), "..00");
  EXPECT_FALSE(c.says("\"critical\": true"));
}

TEST(LossHistories, B5CopyOnWriteKeepsLostUnitsLost) {
  Lossy c;
  auto copy = c.clone();
  for (uint32_t unit : {0, 3, 7}) c.rotEverywhere(unit);
  EXPECT_EQ(c.putUnit(copy, 3), Errno::OK);
  EXPECT_EQ(c.units("clone"), "E..n...E");
  EXPECT_EQ(c.units(), "E..E...E");
}

TEST(LossHistories, B5EachFileThatSharesAMissingBlockCountsUntilItIsRemoved) {
  Lossy c(3);
  auto copy = c.clone();
  c.removeHolders();
  EXPECT_TRUE(c.says("2 files are damaged"));
  EXPECT_EQ(c.putUnit(copy, 3), Errno::OK);
  EXPECT_EQ(c.units("clone"), "EEEnEEEE");
  for (auto name : {"f", "clone"})
    EXPECT_EQ(c.get(c.vfs(0).unlink(kRootInode, name, {})), Errno::OK);
  EXPECT_FALSE(c.says("\"critical\": true"));
}

TEST(LossHistories, B5WhatAnOlderDiskLacksOfABlockIsLost) {
  Lossy c;
  c.resize(2 * c.kUnit);
  EXPECT_EQ(c.putUnit(c.file, 2), Errno::OK);
  c.killStore(1);
  EXPECT_EQ(c.putUnit(c.file, 3), Errno::OK);
  c.killStore(0);
  c.pass(5'000);
  c.startStore(1);
  c.pass(5'000);
  EXPECT_FALSE(c.store(1).ready()) << "its chains wait";
  EXPECT_EQ(c.get<Errno>(c.commands.giveUpDisk("store1")), Errno::OK);
  EXPECT_TRUE(c.says("1 file is damaged"));
  EXPECT_TRUE(c.store(1).ready());
  EXPECT_EQ(c.putUnit(c.file, 4), Errno::OK);
  EXPECT_EQ(c.units(), "..nEn");
}

TEST(LossHistories, B5AWriteOverALostUnitThatAPowerCutTearsInventsNothing) {
  for (uint64_t ms = 1; ms <= 4; ++ms) {
    Lossy c;
    for (uint32_t i : {0, 1}) c.eraseOn(i);
    EXPECT_EQ(c.putUnit(c.file, 1), Errno::OK);
    auto writing = c.client(0).call(c.writing(0, c.file.opened.handle, std::string(c.kUnit, 'n')));
    c.pass(ms);
    c.powerCutAll();
    c.startAll();
    c.pass(40'000);
    auto found = c.units();
    EXPECT_TRUE(found == "EnEEEEEE" || found == "nnEEEEEE") << found;
  }
}

TEST(LossHistories, B5AClientThatDiesAfterWritingIntoAPunchedEndLeavesNoLoss) {
  Lossy c;
  auto handle = c.file.opened.handle;
  EXPECT_EQ(c.get(c.vfs(0).fallocate(handle, SpaceChange::PUNCH, c.kUnit, c.kSize, true, nullptr)),
            Errno::OK);
  EXPECT_EQ(c.write(0, handle, c.text.substr(0, c.kUnit + 1)), Errno::OK);
  c.pass(100);
  c.killClient(0);
  EXPECT_EQ(c.units(), ".0000000");
}

TEST(LossHistories, B6ReplicasThatRotInDifferentUnitsRepairEachOther) {
  for (std::string by : {"scrub", "read", "write", "resync"}) {
    SCOPED_TRACE(by);
    Lossy c;
    if (by == "resync") {
      c.killStore(1);
      EXPECT_EQ(c.put(c.file, 0, c.text.substr(0, 10)), Errno::OK);
    }
    for (uint32_t i : {0, 1}) c.rotUnit(i, 2 + i);
    if (by == "scrub") {
      for (uint32_t i : {0, 1}) EXPECT_TRUE(c.done(1'000, c.commands.scrub(i)));
    } else if (by == "read") {
      EXPECT_TRUE(c.get(c.vfs(1).read(c.open(1, "f"), 0, c.kSize)).ok());
    } else if (by == "write") {
      EXPECT_EQ(c.put(c.file, 3 * c.kUnit - 5, c.text.substr(3 * c.kUnit - 5, 10)), Errno::OK);
    }
    c.startStore(1);
    EXPECT_FALSE(c.says("\"critical\": true"));
    for (uint32_t i : {0, 1}) {
      auto& blocks = c.store(i).store();
      EXPECT_EQ(c.get(blocks.verify(blocks.list(BlockId(), 1).at(0))), Errno::OK);
    }
    EXPECT_EQ(c.units(), "........");
  }
}

TEST(LossHistories, B6ALostUnitDoesNotStopADrain) {
  Lossy c(4);
  c.rotEverywhere(5);
  std::vector<uint32_t> holders;
  for (uint32_t i = 0; i < c.stores(); ++i) {
    if (c.store(i).store().blockCount() != 0) holders.push_back(i);
  }
  for (auto i : holders) {
    c.rotUnit(i, i);
    EXPECT_EQ(c.get<Errno>(c.commands.order(i, schema::Admin::Order::DRAIN)), Errno::OK);
  }
  c.pass(60'000);
  for (auto i : holders) EXPECT_TRUE(c.says(c.storeName(i) + " is drained", 0));
  EXPECT_TRUE(c.says("1 file is damaged"));
  EXPECT_EQ(c.units(), ".....E..");
}

}  // namespace
}  // namespace dfs
