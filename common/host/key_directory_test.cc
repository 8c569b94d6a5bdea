// Method: a key directory in a temporary folder.

#include "common/host/key_directory.h"

#include "tests/support/common/test_folder.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace dfs {
namespace {

struct KeyDirectoryTest : testing::Test {
  KeyDirectoryTest() { setenv(kKeysVariable, folder.path.c_str(), 1); }
  ~KeyDirectoryTest() noexcept override { unsetenv(kKeysVariable); }

  TestFolder folder;
  Authority authority = Authority::create({1, 2}, newSecret());
  MachineKeys keys = issueServerKeys(authority, "host1");
};

TEST_F(KeyDirectoryTest, KeysAreTheirOwnersAloneAndADamagedFileIsSkipped) {
  namespace fs = std::filesystem;
  KeyDirectory directory;
  directory.save(keys);
  EXPECT_EQ(directory.load(), std::vector{keys});
  auto path = directory.pathOf(keys.cluster);
  EXPECT_EQ(fs::status(path).permissions(), fs::perms::owner_all);
  EXPECT_EQ(fs::status(path + "/machine.json").permissions(),
            fs::perms::owner_read | fs::perms::owner_write);
  for (auto* text : {"", "{", "[]", R"({"cluster": 1})"}) {
    std::ofstream(path + "/machine.json") << text;
    EXPECT_TRUE(directory.load().empty()) << text;
  }
}

TEST_F(KeyDirectoryTest, AnOldProcessDoesNotOverwriteANewKeyOrAuthority) {
  KeyDirectory directory;
  directory.save(keys);
  auto rotated = keys, stale = keys;
  rotated.authority = authority.rotated().subject().key;
  stale.addresses = {"host1:7400"};
  directory.update(keys, rotated);
  directory.update(keys, stale);
  EXPECT_EQ(directory.find(keys.cluster), rotated);

  auto renewed = issueServerKeys(authority, "host1");
  directory.save(renewed);
  directory.update(keys, rotated);
  EXPECT_EQ(directory.find(keys.cluster), renewed);
}

TEST_F(KeyDirectoryTest, APendingKeyBelongsToOneInvitation) {
  KeyDirectory directory;
  auto key = directory.pendingKey(keys.cluster, {5, 6});
  EXPECT_EQ(directory.pendingKey(keys.cluster, {5, 6}), key);
  EXPECT_NE(directory.pendingKey(keys.cluster, {7, 8}), key);
  EXPECT_TRUE(directory.load().empty());
}

}  // namespace
}  // namespace dfs
