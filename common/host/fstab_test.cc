#include "common/host/fstab.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr const char* kUnrelatedFstabLines =
    "# comment \xff\n"
    "\n"
    "UUID=\"12-ab\"\t/   ext4 defaults 0 1  \r\n"
    "malformed line\n"
    "  #old:7400:/ /mnt/a\\040b dfs defaults\n"
    "old:7400:/ /mnt/a\\040b/c dfs defaults\n"
    "old:/ /mnt/a\\040b fuse.bindfs defaults\n";

TEST(Fstab, FindsTheFirstEntryOfAMountPoint) {
  auto text = std::string(kUnrelatedFstabLines) + "h:7400:/ /mnt/a\\040b dfs";
  EXPECT_EQ(fstabEntries(text).size(), 4u);
  EXPECT_EQ(fstabEntryAt(text, "/mnt/a b").value().type, "fuse.bindfs");
  EXPECT_EQ(fstabEntryAt(text, "/").value().source, "UUID=\"12-ab\"");
  EXPECT_FALSE(fstabEntryAt(text, "/mnt"));
  EXPECT_FALSE(fstabEntryAt("", "/"));
}

TEST(Fstab, AppendsAnEscapedLine) {
  FstabEntry entry{"h:7400:/", "/a b\t\n\\ (deleted)", "dfs"};
  std::string line = "h:7400:/  /a\\040b\\011\\012\\134\\040(deleted)  dfs  nofail  0 0\n";
  EXPECT_EQ(withFstabEntry("", entry, "nofail"), line);
  EXPECT_EQ(withFstabEntry("# no newline", entry, "nofail"), "# no newline\n" + line);
  EXPECT_EQ(withFstabEntry(kUnrelatedFstabLines, entry, "nofail"), kUnrelatedFstabLines + line);
  EXPECT_TRUE(fstabEntryAt(line, entry.point));
}

TEST(Fstab, AnEditKeepsEveryOtherByte) {
  auto table = [](const std::string& start) {
    return kUnrelatedFstabLines + start + ":/x\\040y\t/mnt/a\\040b/  fuse.dfs ro # note\n" +
           kUnrelatedFstabLines + "# no newline";
  };
  auto text = table(" old:7400");
  EXPECT_EQ(withFstabNameServers(text, "/mnt/a b", "a:1,[::1]:2"), table(" a:1,[::1]:2"));
  EXPECT_EQ(withFstabNameServers(text, "/mnt/a b", ""), table("#  old:7400"));
  EXPECT_EQ(withFstabNameServers(text, "/mnt", ""), text);
}

TEST(Fstab, ASourceWithoutNameServersIsKept) {
  std::string text = "none /mnt dfs http=unix:/run/x\n";
  EXPECT_EQ(withFstabNameServers(text, "/mnt", "a:1"), text);
}

}  // namespace
}  // namespace dfs
