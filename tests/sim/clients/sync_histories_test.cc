// Y5: what sync(2) does for a whole mount, and what a mount does where that call does not arrive.

#include "tests/sim/history.h"

namespace dfs {
namespace {

void writeAndClose(History& c, const std::string& name) {
  auto made = c.makeWritten(name.c_str(), name);
  ASSERT_EQ(c.get(c.vfs(0).release(made.opened.handle)), Errno::OK);
}

TEST(SyncHistories, Y5WithoutSyncAClosedFileIsCommittedWithinASecond) {
  for (uint64_t phaseMs : {0, 150, 300, 450}) {
    History c;
    c.client(0).kernel->passesSyncs = false;
    c.vfs(0).setKernel(*c.client(0).kernel);
    c.pass(phaseMs);
    for (int i = 0; i < 20; ++i) writeAndClose(c, std::to_string(i));
    c.pass(1'000);
    c.killClient(0);
    for (int i = 0; i < 20; ++i) c.expectSaved(1, std::to_string(i));
  }
}

TEST(SyncHistories, Y5WhatSyncHasSavedSurvivesAPowerCut) {
  History c({.stores = 2, .clients = 2, .replicas = 2, .delaysNames = true});
  for (int i = 0; i < 20; ++i) writeAndClose(c, std::to_string(i));
  ASSERT_TRUE(c.get(c.vfs(0).mkdir(kRootInode, "last", 0755, {})).ok());
  ASSERT_EQ(c.get(c.vfs(0).saveOwnChanges(30'000)), Errno::OK);
  c.killClient(0);
  c.restartAfterPowerCut();
  for (int i = 0; i < 20; ++i) c.expectSaved(1, std::to_string(i));
  EXPECT_TRUE(c.get(c.vfs(1).lookup(kRootInode, "last")).ok());
}

TEST(SyncHistories, Y5SyncWaitsForADeadClusterOnlyWithChangesAndOnlyForAWhile) {
  History c({.stores = 2, .clients = 2, .replicas = 2, .delaysNames = true});
  writeAndClose(c, "f");
  c.killServers();
  EXPECT_EQ(c.get(c.vfs(1).saveOwnChanges(30'000), 100), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(0).saveOwnChanges(30'000), 31'000), Errno::TIMED_OUT);
  c.startAll();
  EXPECT_EQ(c.get(c.vfs(0).saveOwnChanges(30'000)), Errno::OK);
  c.expectSaved(1, "f");
}

}  // namespace
}  // namespace dfs
