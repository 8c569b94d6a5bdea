// F13: older metadata comes back with snapshots and history whose blocks have changed since.

#include "fuse-client/vfs/integrity.h"
#include "tests/sim/block_history.h"

namespace dfs {
namespace {

struct OlderMetadata : BlockHistory {
  SimDisk::Copy copyNames() {
    pass(2'000);
    return machineOf("names").disk.copy();
  }
  void putBack(const SimDisk::Copy& copy, bool storesAreLate = false) {
    pass(6'000);  // until the stores have recorded how far the log went
    powerCutAll();
    machineOf("names").disk.putBack(copy);
    startNames();
    if (storesAreLate) pass(20'000);
    startAll();
    pass(15'000);
    ASSERT_TRUE(waitHealthy(60'000)) << trouble();
  }
  Errno cloneOf(InodeId ino) {
    auto from = get(vfs(1).open(ino, O_RDONLY, {}))->handle;
    auto to = make(1, ("clone" + std::to_string(++clones)).c_str()).opened.handle;
    return get(vfs(1).copyRange(from, 0, to, 0, kBlockBytes, nullptr)).err();
  }
  void expectLost(InodeId ino) {
    EXPECT_TRUE(contents(ino) == "io");
    EXPECT_EQ(*get(vfs(1).integrity().check(ino, IntegrityChecks::Depth::KNOWN_LOSSES)),
              Integrity::ROLLED_BACK);
    EXPECT_EQ(cloneOf(ino), Errno::IO);
  }

  File file = make(0, "f");
  std::string text = put(file, 0, 2 * kBlock);
  int clones = 0;
};

TEST(RestoredSnapshots, F13OnlyTheOverwrittenBlockFails) {
  for (bool storesAreLate : {false, true}) {
    OlderMetadata c;
    auto other = c.put(c.make(0, "other"), 0, c.kBlock);
    auto snapshot = c.snapshot("s");
    auto copy = c.copyNames();
    c.removeSnapshot(snapshot);
    c.text.replace(0, 10, c.put(c.file, 0, 10));
    c.putBack(copy, storesAreLate);
    c.expectLost(c.inSnapshot("s", "f"));
    EXPECT_TRUE(c.contents(c.inSnapshot("s", "f"), c.kBlock) == c.text.substr(c.kBlock));
    EXPECT_TRUE(c.contents(c.inSnapshot("s", "other")) == other);
    EXPECT_EQ(c.cloneOf(c.inSnapshot("s", "other")), Errno::OK);

    // A later snapshot has the file as it is now, and a second restore changes neither.
    c.snapshot("later");
    copy = c.copyNames();
    c.save(0, "forgotten");
    c.putBack(copy);
    EXPECT_TRUE(c.contents(c.inSnapshot("later", "f")) == c.text);
    c.expectLost(c.inSnapshot("s", "f"));
  }
}

TEST(RestoredSnapshots, F13CoversAFileThatHasLeftTheDirectory) {
  OlderMetadata c;
  auto directory = c.get(c.vfs(0).mkdir(kRootInode, "d", 0777, {}))->ino;
  c.get(c.vfs(0).rename(kRootInode, "f", directory, "f", 0, {}));
  auto snapshot = c.snapshot("s", directory);
  c.get(c.vfs(0).rename(directory, "f", kRootInode, "f", 0, {}));
  c.snapshot("newer", directory);
  auto copy = c.copyNames();
  c.removeSnapshot(snapshot);
  c.put(c.file, 0, 10);
  c.putBack(copy);
  c.expectLost(c.inSnapshot("s", "f", directory));
}

TEST(RestoredSnapshots, F13RemovingAnOlderSnapshotMovesNoChain) {
  OlderMetadata c;
  auto snapshot = c.snapshot("s");
  c.put(c.file, 0, 10);
  c.snapshot("newer");
  auto before = c.member(0)->queries().viewVersion();
  c.removeSnapshot(snapshot);
  c.pass(2'000);
  EXPECT_EQ(c.member(0)->queries().viewVersion(), before);
}

TEST(RestoredSnapshots, F13APurgedVersionIsNotRestored) {
  OlderMetadata c;
  ASSERT_TRUE(c.get(c.vfs(0).past().keep(kRootInode, {7, 0}, {})).ok());
  c.pass(1'000);
  c.resize(c.file, 0);
  auto copy = c.copyNames();
  ASSERT_TRUE(c.get(c.vfs(0).past().purge({kRootInode, "", {}})).ok());
  c.pass(10'000);
  c.putBack(copy);
  auto versions = c.get(c.vfs(1).past().versions({kRootInode, "f", {}}));
  std::erase_if(*versions, [](auto& version) { return version.attr.size == 0; });
  auto old = c.get(c.vfs(1).past().reach(versions->at(0)))->ino;
  EXPECT_TRUE(c.contents(old) == "io");
  EXPECT_EQ(c.cloneOf(old), Errno::IO);
}

TEST(RestoredSnapshots, R7WhatWasAppendedStaysForANewerCopyOfTheMetadata) {
  OlderMetadata c;
  auto log = c.make(0, "log");
  auto text = c.put(log, 0, 100);
  auto older = c.copyNames();
  text += c.put(log, 100, 50'000);  // the older copy lacks only this log entry
  auto newer = c.copyNames();
  c.putBack(older);
  c.pass(35'000);
  c.putBack(newer);
  EXPECT_TRUE(c.contents(log.attr.ino) == text);
}

}  // namespace
}  // namespace dfs
