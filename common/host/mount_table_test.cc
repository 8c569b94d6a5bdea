#include "common/host/mount_table.h"
#include "tests/support/common/test_folder.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(MountTable, KeepsMountAndSuperblockOptionsApart) {
  auto entries = parseMountInfo(
      "30 1 0:300 / /a ro,nosuid shared:1 master:2 - fuse.dfs h:1:/ rw,user_id=4000000000\n"
      "malformed\n"
      "31 30 259:1 /sub /b rw - ext4  ro\n"
      "32 30 8:1 /dev/root /dev/root rw - ext4 /dev/root rw,errors=remount-ro\n");
  ASSERT_EQ(entries.size(), 3u);
  auto fields = [&](size_t i) {
    auto& [id, parent, m] = entries[i];
    return std::tuple(id, parent, m.major, m.minor, m.root, m.point, m.type, m.options, m.readOnly,
                      m.owner);
  };
  using Fields = decltype(fields(0));
  EXPECT_EQ(fields(0), Fields(30, 1, 0, 300, "", "/a", "fuse.dfs", "ro,nosuid", false, 4000000000));
  EXPECT_EQ(fields(1), Fields(31, 30, 259, 1, "/sub", "/b", "ext4", "rw", true, 0));
  EXPECT_EQ(fields(2), Fields(32, 30, 8, 1, "/dev/root", "/dev/root", "ext4", "rw", false, 0));
  EXPECT_TRUE(parseMountInfo("").empty());
}

TEST(MountTable, OnlyUnescapesNames) {
  for (std::string name : {"/a - b", "/\t\n\\", "/\\040", "/\r\v\f#\"\xff", "/a (deleted)",
                           "/a//deleted", "/a/../b"}) {
    auto field = escapeFstabField(name);
    auto entries = parseMountInfo(
        kj::str("2 1 0:9 ", field, " ", field, " rw - fuse.dfs ", field, " rw\n").cStr());
    ASSERT_EQ(entries.size(), 1u) << name;
    EXPECT_EQ(entries[0].mount.point, name);
    EXPECT_EQ(entries[0].mount.root, name);
    EXPECT_EQ(parseFstabLine("none " + field + " dfs").value().point, name);
  }
}

TEST(MountTable, DoesNotResolveLinksOrTags) {
  TestFolder folder;
  auto link = folder.path + "/link";
  std::filesystem::create_symlink(folder.path, link);
  EXPECT_EQ(parseMountInfo("2 1 0:9 / " + link + " rw - tmpfs none rw").at(0).mount.point, link);
  auto entry = parseFstabLine("LABEL=data " + link + " ext4").value();
  EXPECT_EQ(entry.source, "LABEL=data");
  EXPECT_EQ(entry.point, link);
}

TEST(MountTable, AnFstabLineNeedsOnlyThreeFields) {
  for (std::string rest : {"", "\r", " ro", " ro 0 0 # note", " ro # a note", " ro, nofail 0 0"})
    EXPECT_EQ(parseFstabLine("/dev/sdb /mnt ext4" + rest).value().type, "ext4") << rest;
  for (auto* line : {"", " \t", "/dev/sdb /mnt", " # /dev/sdb /mnt ext4"})
    EXPECT_FALSE(parseFstabLine(line)) << line;
}

}  // namespace
}  // namespace dfs
