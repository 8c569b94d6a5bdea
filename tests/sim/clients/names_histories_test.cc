// Histories of names that are on the disk soon after the answer, and not with it.

#include "common/cluster/moment.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

struct Delayed : History {
  Delayed() : History({.stores = 2, .clients = 2, .replicas = 2, .delaysNames = true}) {}

  Errno mkdir(uint32_t i, const std::string& name) { return get(vfs(i).mkdir(kRootInode, name, 0755, {})).err(); }
  bool has(uint32_t i, const std::string& name) { return get(vfs(i).lookup(kRootInode, name)).ok(); }
  void cutNames() {
    powerCutNames();
    startNames();
  }
  uint32_t leap() { return leapOf(KJ_ASSERT_NONNULL(view()).version, kVersionBits); }
};

TEST(NamesHistories, AKilledNameServerHasLostNothing) {
  Delayed c;
  for (int i = 0; i < 30; ++i) ASSERT_EQ(c.mkdir(0, "d" + std::to_string(i)), Errno::OK);
  c.killNames();
  c.startNames();
  for (int i = 0; i < 30; ++i) EXPECT_TRUE(c.has(1, "d" + std::to_string(i)));
}

void keepsNames(int count) {
  // The power fails after so many names.
  Delayed c;
  EXPECT_EQ(c.mkdir(0, "before"), Errno::OK);
  c.makeWritten("first", "so that the next write needs no block numbers");
  EXPECT_EQ(c.get(c.vfs(1).fsync(kRootInode, false)), Errno::OK);  // whoever asks
  std::vector<std::string> made;
  for (int i = 0; i < count; ++i) {
    made.push_back("d" + std::to_string(i));
    EXPECT_EQ(c.mkdir(0, made.back()), Errno::OK);
  }
  auto unsynced = c.makeWritten("unsynced", "never synced");
  c.cutNames();
  EXPECT_TRUE(c.has(0, "before"));
  for (const auto& name : made) EXPECT_TRUE(c.has(1, name)) << name;

  auto next = c.makeWritten("next", "text");
  EXPECT_GT(next.attr.ino.value, unsynced.attr.ino.value);
  EXPECT_EQ(c.get(c.vfs(0).fsync(next.attr.ino, false)), Errno::OK);
  EXPECT_FALSE(c.lossTold(unsynced));
  EXPECT_EQ(c.read(1, c.open(1, "unsynced")), "never synced");
  EXPECT_EQ(c.read(1, c.open(1, "next")), "text");
  EXPECT_EQ(c.leap(), 0u) << "it took itself for one that was put back";
}

TEST(NamesHistories, APowerCutTakesNoNameOfAClientThatLives) {
  for (int count = 26; count < 32; ++count) keepsNames(count);
}

TEST(NamesHistories, AFileThatWasSyncedIsThereWithItsDirectories) {
  Delayed c;
  auto directory = c.get(c.vfs(0).mkdir(kRootInode, "d", 0755, {}));
  ASSERT_TRUE(directory.ok());
  auto made = c.get(c.vfs(0).create(directory->ino, "f", 0644, O_RDWR | O_CREAT, {}));
  ASSERT_TRUE(made.ok());
  ASSERT_EQ(c.write(0, made->opened.handle, "text"), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).fsync(made->attr.ino, false)), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).rename(directory->ino, "f", kRootInode, "g", 0, {})), Errno::OK);
  ASSERT_EQ(c.get(c.vfs(0).fsync(made->attr.ino, false)), Errno::OK);  // clean: for the name alone
  c.restartAfterPowerCut();
  EXPECT_EQ(c.read(1, c.open(1, "g")), "text");
}

TEST(NamesHistories, NamesAreOnTheDiskWithinSecondsUnasked) {
  Delayed c;
  ASSERT_EQ(c.mkdir(0, "d"), Errno::OK);
  c.pass(3000);
  c.cutNames();
  EXPECT_TRUE(c.has(1, "d"));
}

}  // namespace
}  // namespace dfs
