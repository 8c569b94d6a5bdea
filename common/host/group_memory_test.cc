#include "common/host/group_memory.h"

#include "tests/support/common/test_folder.h"

#include <gtest/gtest.h>

#include <fstream>

namespace dfs {
namespace {

struct StateFolder {
  StateFolder() { setenv("DFS_STATE_DIR", path.c_str(), 1); }
  ~StateFolder() { unsetenv("DFS_STATE_DIR"); }
  KJ_DISALLOW_COPY(StateFolder);

  TestFolder folder;
  const std::string path = folder.path + "/state";
  const KnownGroup three{{1, 2}, {"a:1", "b:1", "c:1"}};
};

TEST(GroupMemory, IsKeyedByTheConfiguredAddressesInAnyOrder) {
  StateFolder state;
  groupMemoryFor({"a:1", "b:1"}).save(state.three);
  EXPECT_EQ(groupMemoryFor({"b:1", "a:1"}).remembered, state.three);
  EXPECT_EQ(groupMemoryFor({"a:1"}).remembered, KnownGroup());
}

TEST(GroupMemory, KeepsNothingThatTheConfigurationHas) {
  StateFolder state;
  groupMemoryFor({"a:1"}).save({{1, 2}, {}});
  groupMemoryFor({"a:1"}).save({{1, 2}, {"unix:/a", "a:1"}});
  EXPECT_FALSE(std::filesystem::exists(state.path));

  groupMemoryFor({"a:1"}).save(state.three);
  groupMemoryFor({"a:1"}).save({{3, 4}, {}});
  EXPECT_TRUE(std::filesystem::is_empty(state.path));
}

TEST(GroupMemory, IgnoresDamagedFiles) {
  StateFolder state;
  groupMemoryFor({"a:1"}).save(state.three);
  auto file = std::filesystem::directory_iterator(state.path)->path();
  std::string head = R"({"cluster": "01234567-89ab-cdef-0123-456789abcdef", "addresses": )";
  for (auto& text : {std::string(), head, head + "[1]}", head + R"(["b"]})"}) {
    std::ofstream(file) << text;
    EXPECT_EQ(groupMemoryFor({"a:1"}).remembered, KnownGroup()) << text;
  }
  groupMemoryFor({"a:1"}).save(state.three);
  EXPECT_EQ(groupMemoryFor({"a:1"}).remembered, state.three);
}

TEST(GroupMemory, NeedsNoWritableDirectory) {
  StateFolder state;
  std::ofstream(state.path) << "a file";
  groupMemoryFor({"a:1"}).save(state.three);
  EXPECT_EQ(groupMemoryFor({"a:1"}).remembered, KnownGroup());
}

}  // namespace
}  // namespace dfs
