#include "fuse-client/mount/deputies.h"

#include <gtest/gtest.h>

#include <sstream>

namespace dfs {

TEST(Deputies, SubordinateIdsShareOneAccount) {
  auto account = [](uid_t uid) {
    std::istringstream ranges("broken\n\nann:100000:65536\nbob:165536:10\n");
    return accountOf(uid, ranges);
  };
  EXPECT_EQ(account(100000), "ann");
  EXPECT_EQ(account(165535), "ann");
  EXPECT_EQ(account(165536), "bob");
  EXPECT_EQ(account(165546), "165546");
}

}  // namespace dfs
