// Histories of the past with clients, stores and clocks.

#include "fuse-client/vfs/past.h"
#include "tests/sim/history.h"

namespace dfs {
namespace {

struct WithTrash : History {
  explicit WithTrash(uint64_t diskBytes = SimShape().storeDiskBytes)
      : History({.stores = 2,
                 .clients = 2,
                 .replicas = 2,
                 .storeDiskBytes = diskBytes,
                 .delaysNames = true}) {
    KJ_REQUIRE(get(vfs(0).past().keep(kRootInode, {7, 0}, {})).ok());
  }
  void remove(const Vfs::Created& made, const char* name) {
    EXPECT_EQ(get(vfs(0).release(made.opened.handle)), Errno::OK);
    EXPECT_EQ(get(vfs(0).unlink(kRootInode, name, {})), Errno::OK);
    vfs(0).forget(made.attr.ino, 1);
  }
  std::vector<PastEntry> trash() {
    return get(vfs(1).past().deleted({kRootInode, "", {}}, true, ""))->entries;
  }
  FileHandle openDeleted() {
    return get(vfs(1).open(get(vfs(1).past().reach(trash().at(0)))->ino, O_RDONLY, {}))->handle;
  }
  uint64_t fill(const Vfs::Created& made, uint64_t mebibytesMax) {
    for (uint64_t i = 0; i < mebibytesMax; ++i) {
      auto data = kj::heapArray<kj::byte>(1 << 20);
      memset(data.begin(), 'x', data.size());
      if (!get(vfs(0).write(made.opened.handle, i << 20, kj::mv(data), {}, nullptr)).ok()) return i;
    }
    return mebibytesMax;
  }
};

TEST(PastHistories, WhatWasNotSavedBeforeItsRemovalIsKeptAndSurvivesAPowerCut) {
  WithTrash c;
  c.remove(c.makeWritten("f", "last words"), "f");
  c.pass(8000);
  c.restartAfterPowerCut();
  c.pass(30'000);
  EXPECT_EQ(c.read(1, c.openDeleted()), "last words");
  EXPECT_EQ(c.fsck(), std::vector<std::string>());
}

TEST(PastHistories, WhatWasNotSavedBeforeItsRemovalIsKeptThoughTheNameServerRestarts) {
  WithTrash c;
  c.remove(c.makeWritten("f", "last words"), "f");
  c.killNames();
  c.startNames();
  c.pass(30'000);
  EXPECT_EQ(c.read(1, c.openDeleted()), "last words");
}

TEST(PastHistories, ACopyOutOfThePastSharesItsBlocksAndOutlivesIt) {
  WithTrash c;
  c.remove(c.makeWritten("f", "old text"), "f");
  c.pass(8000);
  auto old = c.openDeleted();
  auto changed = c.make(1, "changed").opened.handle, same = c.make(1, "same").opened.handle;
  for (auto copy : {changed, same})
    EXPECT_EQ(*c.get(c.vfs(1).copyRange(old, 0, copy, 0, 100, nullptr)), 8u);
  EXPECT_NE(c.vfs(1).describe().find("\"bytesWritten\":0"), std::string::npos);
  EXPECT_EQ(c.write(1, changed, "new"), Errno::OK);
  EXPECT_EQ(c.read(1, old), "old text");
  EXPECT_EQ(c.get(c.vfs(0).past().purge({kRootInode, "", {}}))->purged, 1u);
  c.pass(30'000);
  EXPECT_EQ(c.read(1, old), "stale");
  EXPECT_EQ(c.read(0, c.open(0, "same")), "old text");
  EXPECT_EQ(c.read(0, c.open(0, "changed")), "new text");
}

TEST(PastHistories, AWriterGetsTheRoomOfTheOldestTrashAndNoMore) {
  WithTrash c(160 << 20);
  for (auto name : {"oldest", "newest"}) {
    auto made = c.make(0, name);
    ASSERT_EQ(c.fill(made, 48), 48u);
    c.remove(made, name);
  }
  c.pass(20'000);
  EXPECT_EQ(c.trash().size(), 2u);
  EXPECT_EQ(c.fill(c.make(0, "next"), 56), 56u);
  c.pass(30'000);
  ASSERT_EQ(c.trash().size(), 1u);
  EXPECT_EQ(c.trash()[0].path, "newest");
  EXPECT_NE(c.get<std::string>(c.status()).find("PAST_CUT_SHORT"), std::string::npos);
  EXPECT_LT(c.fill(c.make(0, "too much"), 160), 160u);
  EXPECT_EQ(c.trash().size(), 0u);
}

TEST(PastHistories, WhatPeopleHaveStoredAsSnapStaysTheirs) {
  WithTrash c;
  EXPECT_EQ(c.get(c.vfs(1).lookup(kRootInode, kSnapName))->kind, schema::Kind::DIRECTORY);
  c.makeWritten(kSnapName, "mine");  // as a client that knows of no past
  EXPECT_EQ(c.read(1, c.open(1, kSnapName)), "mine");
}

}  // namespace
}  // namespace dfs
