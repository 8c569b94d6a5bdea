// Method: paths of this machine, with links made for it, and one mount that every machine has: the root.

#include "common/host/mounts.h"
#include "tests/support/common/test_folder.h"

#include <gtest/gtest.h>
#include <kj/debug.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <unistd.h>

#include <filesystem>

namespace dfs {
namespace {

namespace fs = std::filesystem;

TEST(Mounts, APathIsNamedAsTheKernelNamesIt) {
  TestFolder folder;
  fs::create_directories(folder.path + "/a/b");
  fs::create_symlink("a/b", folder.path + "/near");
  fs::create_symlink(folder.path + "/near/..", folder.path + "/far");
  EXPECT_EQ(mountPath(folder.path + "/near"), folder.path + "/a/b");
  EXPECT_EQ(mountPath(folder.path + "/near/../none/"), folder.path + "/a/none");
  EXPECT_EQ(mountPath(folder.path + "//far/./b"), folder.path + "/a/b");
  EXPECT_EQ(mountPath("/.."), "/");
  EXPECT_EQ(mountPath("."), fs::current_path().string());
}

TEST(Mounts, ALinkToItselfEnds) {
  TestFolder folder;
  fs::create_symlink("loop", folder.path + "/loop");
  EXPECT_EQ(mountPath(folder.path + "/loop"), folder.path + "/loop");
}

TEST(Mounts, WhatIsNoMountOfOursIsNone) {
  auto root = mountedAt("/");
  EXPECT_TRUE(root != nullptr);
  EXPECT_TRUE(mountedAt("/nonexistent") == nullptr);
  EXPECT_TRUE(dfsMountHolding("/proc/self") == nullptr);
  EXPECT_TRUE(dfsMountHolding("/nonexistent/file") == nullptr);
}

TEST(Mounts, WhatLiesBelowAnotherMountIsNotThere) {
  TestFolder folder;
  auto upper = folder.path + "/a", lower = upper + "/b";
  fs::create_directories(lower);
  auto cover = [](const std::string& path) {
    return mount("dfs-test", path.c_str(), "tmpfs", 0, "size=1m") == 0;
  };
  if (!cover(lower)) GTEST_SKIP() << "no mounts here";
  EXPECT_TRUE(mountedAt(lower) != nullptr);
  ASSERT_TRUE(cover(upper));
  fs::create_directories(lower);
  EXPECT_TRUE(mountedAt(lower) == nullptr);
  EXPECT_TRUE(mountedAt(upper) != nullptr);
  // One on top of another is found at the same place, and so is what lies in the upper one.
  ASSERT_TRUE(cover(upper));
  fs::create_directories(lower);
  ASSERT_TRUE(cover(lower));
  EXPECT_TRUE(mountedAt(upper) != nullptr);
  EXPECT_TRUE(mountedAt(lower) != nullptr);
  for (auto& path : {lower, upper, upper, lower}) EXPECT_EQ(umount(path.c_str()), 0) << path;
  EXPECT_TRUE(mountedAt(upper) == nullptr);
}

}  // namespace
}  // namespace dfs
