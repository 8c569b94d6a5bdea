// N6: the name server's disk is put back from an older copy while clients and stores go on.

#include "common/cluster/moment.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

struct Restored : History {
  using History::History;

  SimDisk::Copy copyNames() {
    killNames();
    auto copy = machineOf("names").disk.copy();
    startNames();
    return copy;
  }
  void putBack(const SimDisk::Copy& copy) {
    killNames();
    machineOf("names").disk.putBack(copy);
    startNames();
    // A change that is under way when a session ends may answer EIO (S3).
    pass(15'000);
  }
  uint32_t leap() { return leapOf(KJ_ASSERT_NONNULL(view()).version, kVersionBits); }

  static std::string nameOf(const std::string& what, uint32_t client, int i) {
    return what + std::to_string(client) + "." + std::to_string(i);
  }
  Vfs::Created save(uint32_t client, const std::string& name) {
    auto made = make(client, name.c_str());
    EXPECT_EQ(write(client, made.opened.handle, name), Errno::OK);
    EXPECT_EQ(get(vfs(client).fsync(made.attr.ino, false)), Errno::OK) << name;
    return made;
  }
  std::vector<Vfs::Created> saveMany(const std::string& what, uint32_t client) {
    std::vector<Vfs::Created> all;
    all.reserve(20);
    for (int i = 0; i < 20; ++i) all.push_back(save(client, nameOf(what, client, i)));
    return all;
  }
  void expectMany(const std::string& what, uint32_t client, uint32_t reader) {
    for (int i = 0; i < 20; ++i) {
      auto name = nameOf(what, client, i);
      EXPECT_EQ(read(reader, open(reader, name.c_str())), name);
    }
  }
  void expectLost(const std::vector<Vfs::Created>& lost, uint32_t client) {
    // By name and by number: never another file's bytes.
    for (auto& file : lost) {
      auto attr = get(vfs(client).getattr(file.attr.ino));
      EXPECT_FALSE(attr.ok()) << file.attr.ino.value;
      auto bytes = read(client, file.opened.handle);
      EXPECT_TRUE(bytes == "stale" || bytes == "io") << bytes;
    }
  }
};

TEST(Histories, N6MountsAndStoresOfAFormerClusterSayNothingOfANewOneAtItsAddress) {
  Restored c;
  c.save(0, "f");
  c.killNames();
  c.machineOf("names").disk.putBack(c.machineOf("new disk").disk.copy());
  c.startNames();
  c.pass(20'000);
  EXPECT_EQ(c.leap(), 0u);
}

TEST(Histories, N6ARestoredClusterUsesNoIdTwice) {
  Restored c;
  auto first = c.makeWritten("first", "first");
  EXPECT_EQ(c.get(c.vfs(0).fsync(first.attr.ino, false)), Errno::OK);
  auto copy = c.copyNames();
  auto lost = c.saveMany("later", 0);
  auto lostToo = c.saveMany("later", 1);
  c.putBack(copy);
  for (uint32_t i : {0, 1}) c.saveMany("new", i);
  EXPECT_EQ(c.leap(), 1u);
  for (uint32_t i : {0, 1}) {
    c.expectMany("new", 0, i);
    c.expectMany("new", 1, i);
    EXPECT_EQ(c.read(i, c.open(i, "first")), "first");
    EXPECT_EQ(c.get(c.vfs(i).lookup(kRootInode, "later0.1")).err(), Errno::NO_ENT);
  }
  c.expectLost(lost, 0);
  c.expectLost(lostToo, 1);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  // The same copy again, and a start of everything: no number comes back.
  c.putBack(copy);
  c.saveMany("newer", 1);
  EXPECT_EQ(c.leap(), 2u);
  c.restartAfterPowerCut();
  c.expectMany("newer", 1, 0);
  EXPECT_EQ(c.leap(), 2u);
}

TEST(Histories, N6AClientThatWasCutOffWhenTheNameServerWasPutBackTakesNoNewFileForAnOldOne) {
  Restored c;
  auto copy = c.copyNames();
  auto lost = c.saveMany("later", 1);
  c.isolate(c.clientName(1));
  c.putBack(copy);
  c.saveMany("new", 0);
  c.unisolate(c.clientName(1));
  c.expectMany("new", 0, 1);
  c.expectLost(lost, 1);
  c.saveMany("new", 1);
  c.expectMany("new", 1, 0);
  EXPECT_EQ(c.leap(), 1u);
}

TEST(Histories, N6AStoreThatWasAwayWhenTheNameServerWasPutBackComesBack) {
  Restored c;
  auto copy = c.copyNames();
  c.saveMany("later", 0);
  c.killStore(1);
  c.pass(5000);
  c.saveMany("later still", 0);
  c.putBack(copy);
  c.saveMany("new", 0);
  c.startStore(1);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.killStore(0);
  c.expectMany("new", 0, 1);
  EXPECT_EQ(c.leap(), 1u);
}

TEST(Histories, N6StoresRememberAcrossTheirStarts) {
  // Nobody else is left who has seen more.
  Restored c;
  auto copy = c.copyNames();
  c.saveMany("later", 0);
  c.pass(10'000);
  c.powerCutAll();
  c.machineOf("names").disk.putBack(copy);
  c.startAll();
  c.pass(20'000);  // the sessions that the copy does not know end
  c.saveMany("new", 1);
  EXPECT_EQ(c.leap(), 1u);
  c.expectMany("new", 1, 0);
}

TEST(Histories, N6ACopyFromBeforeTheStoresCameTakesThemAsNewOnes) {
  Restored c({.stores = 2, .clients = 2, .replicas = 2}, false);
  c.startNames();
  c.pass(1000);
  auto copy = c.copyNames();
  c.create();
  c.saveMany("later", 0);
  c.putBack(copy);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.saveMany("new", 0);
  c.expectMany("new", 0, 1);
  EXPECT_EQ(c.leap(), 1u);
}

TEST(Histories, N6WhatIsNotOlderLeapsNowhere) {
  // The same disk again, after any end.
  Restored c;
  c.saveMany("kept", 0);
  auto copy = c.copyNames();
  c.putBack(copy);
  c.powerCutNames();
  c.startNames();
  c.expectMany("kept", 0, 1);
  c.restartAfterPowerCut();
  c.expectMany("kept", 0, 1);
  EXPECT_EQ(c.leap(), 0u);
}

}  // namespace
}  // namespace dfs
