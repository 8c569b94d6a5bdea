#pragma once
// A fixture in which client 0 fills the directory `home`, and both clients then start with empty
// caches.

#include "common/base/limits.h"
#include "tests/sim/history.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace dfs {

struct ColdHistory : History {
  explicit ColdHistory(uint32_t members = 1, uint64_t seed = 7, uint64_t memoryBytes = kMountMemory)
      : History({.stores = 1,
                 .clients = 2,
                 .replicas = 1,
                 .delaysNames = true,
                 .nameservers = members,
                 .mountMemoryBytes = memoryBytes},
                true, seed) {
    pass(2'000);
    home = get(vfs(0).mkdir(kRootInode, "home", 0777, {}))->ino;
  }

  void forgetEverything() {
    // Afterwards no client caches or holds anything.
    EXPECT_EQ(get(vfs(0).fsync(kRootInode, false)), Errno::OK);
    pass(70'000);
    killNames();
    startNames();
    EXPECT_TRUE(waitHealthy(60'000));
    pass(5'000);
  }

  InodeId home;
};

}  // namespace dfs
