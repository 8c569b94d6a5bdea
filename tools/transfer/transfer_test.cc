#include "common/text/size_text.h"
#include "fuse-client/paths/new_file.h"
#include "fuse-client/paths/rights.h"
#include "fuse-client/paths/version_reader.h"
#include "tools/transfer/local.h"
#include "tools/transfer/progress.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

Acl aclOf(std::vector<Acl::Entry> entries) {
  std::vector<kj::byte> bytes = {2, 0, 0, 0};
  auto put = [&bytes](uint32_t number, int count) {
    for (int i = 0; i < count; ++i) bytes.push_back(static_cast<kj::byte>(number >> (8 * i)));
  };
  for (auto& entry : entries) {
    put(static_cast<uint16_t>(entry.tag), 2);
    put(entry.permissions, 2);
    put(entry.id, 4);
  }
  return *Acl::parse(kj::arrayPtr(bytes.data(), bytes.size()));
}

TEST(TransferNames, TheLastPartOfAPath) {
  EXPECT_EQ(baseName("/a/b"), "b");
  EXPECT_EQ(baseName("/a/b//"), "b");
  EXPECT_EQ(baseName("b"), "b");
  for (auto none : {"", "/", "//", ".", "a/..", "/."}) EXPECT_EQ(baseName(none), "") << none;
}

TEST(TransferNames, APartIsHiddenFitsAndIsOfOneVersion) {
  std::string name(255, 'x');
  EXPECT_LE(partName(name, ~uint64_t(0)).size(), 255u);
  EXPECT_EQ(partName("f", 1), ".f.0000000000000001.dfs-part");
  EXPECT_NE(partName("f", 1), partName("f", 2));
}

TEST(TransferProgress, SaysHowFarAndHowFast) {
  EXPECT_EQ(progressLine("f", 0, 0, 0, 0), "f  0 B");
  EXPECT_EQ(progressLine("f", 50 << 20, 100 << 20, 50 << 20, 1000),
            "f  50%  50.0 MiB  50.0 MiB/s  0:01");
  // What was there already is not this run's speed.
  EXPECT_EQ(progressLine("f", 75 << 20, 100 << 20, 25 << 20, 1000),
            "f  75%  75.0 MiB  25.0 MiB/s  0:01");
  EXPECT_EQ(progressLine("f", 200, 100, 200, 0), "f  100%  200 B");
  EXPECT_EQ(sizeText(1023), "1023 B");
  EXPECT_EQ(sizeText(1536), "1.5 KiB");
}

TEST(TransferProgress, FitsTheTerminal) {
  EXPECT_EQ(progressBar(1, 4), "[=====               ]");
  EXPECT_EQ(progressBar(9, 4), "[====================]");
  EXPECT_EQ(lastColumns("short", 5), "short");
  EXPECT_EQ(lastColumns("ääää", 6), "...ä");
}

TEST(TransferRights, NobodyMayMoreWithACopyThanWithItsSource) {
  using Tag = Acl::Tag;
  constexpr uint32_t kStaff = 50, kOther = 60;
  Guarded source{0640, 1, kStaff};
  EXPECT_EQ(permissionsOfCopy(source, Acl(), kStaff), 0640u);
  // Another group is others to the source.
  EXPECT_EQ(permissionsOfCopy(source, Acl(), kOther), 0600u);
  EXPECT_EQ(permissionsOfCopy({0664, 1, kStaff}, Acl(), kOther), 0644u);
  EXPECT_EQ(permissionsOfCopy({0604, 1, kStaff}, Acl(), kOther), 0600u);
  EXPECT_EQ(permissionsOfCopy({0604, 1, kStaff}, Acl(), kStaff), 0604u);

  // With a list the group's bits of the mode are its mask: here for user 7, not for the group.
  auto list = [](uint16_t user, uint16_t group, uint16_t others) {
    return aclOf({{Tag::USER_OBJ, 6, Acl::kNoId},
                  {Tag::USER, user, 7},
                  {Tag::GROUP_OBJ, group, Acl::kNoId},
                  {Tag::MASK, 6, Acl::kNoId},
                  {Tag::OTHER, others, Acl::kNoId}});
  };
  EXPECT_EQ(permissionsOfCopy({0660, 1, kStaff}, list(6, 0, 0), kStaff), 0600u);
  EXPECT_EQ(permissionsOfCopy({0664, 1, kStaff}, list(6, 7, 4), kStaff), 0664u);
  // User 7 is refused by name; in the copy he would be one of the group, or of the others.
  EXPECT_EQ(permissionsOfCopy({0664, 1, kStaff}, list(0, 6, 4), kStaff), 0600u);
}

TEST(TransferRights, ASetIdBitStaysWithItsOwner) {
  Guarded source{06755, 1, 2};
  EXPECT_EQ(modeOfCopy(source, Acl(), 1, 2), 06755u);
  EXPECT_EQ(modeOfCopy(source, Acl(), 0, 2), 02755u);
  EXPECT_EQ(modeOfCopy(source, Acl(), 0, 0), 0755u);
  EXPECT_EQ(modeOfCopy({01640, 1, 2}, Acl(), 0, 0), 01640u);
}

TEST(TransferRights, AReplacementGetsNoSetIdBitOfAnotherOwner) {
  EXPECT_EQ(modeOfSuccessor({06750, 1, 2}, std::nullopt, 1, 2), 0750u);
  EXPECT_EQ(modeOfSuccessor({0600, 1, 2}, 06755, 1, 2), 06755u);
  EXPECT_EQ(modeOfSuccessor({0600, 1, 2}, 06755, 0, 2), 02755u);
}

TEST(TransferVersions, ARestoredMtimeHidesNoWrite) {
  Attr before;
  before.mtimeSet = true;
  before.dataVersion = {1, 1};
  auto renamed = before, restarted = before, written = before;
  renamed.ctime = written.ctime = {5, 0};
  restarted.dataVersion = written.dataVersion = {2, 1};
  EXPECT_TRUE(haveSameContents(before, renamed));
  EXPECT_TRUE(haveSameContents(before, restarted));
  EXPECT_FALSE(haveSameContents(before, written));
  EXPECT_EQ(versionTag(before), versionTag(restarted));
  EXPECT_NE(versionTag(before), versionTag(written));
  before.dataVersion = written.dataVersion = {};
  EXPECT_FALSE(haveSameContents(before, written));
}

}  // namespace
}  // namespace dfs
