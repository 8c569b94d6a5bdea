#include "nameserver/meta/stored_versions.h"

#include "nameserver/meta/features.h"
#include "tests/support/nameserver/test_world.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <set>

namespace dfs {
namespace {

struct VersionedWorld : TestWorld {
  using TestWorld::TestWorld;

  void completeHolders() {
    run([](auto d) { d.initNoteHolders().setComplete(true); });
  }
  void addHolder(uint64_t session) {
    run([this, session](auto d) {
      auto holder = d.initNoteHolders().initAdded(1)[0];
      holder.setIno(file);
      holder.setSession(session);
    });
  }
  void removeHolder(uint64_t session, uint64_t dataVersion) {
    run([this, session, dataVersion](auto d) {
      auto holder = d.initNoteHolders().initRemoved(1)[0];
      holder.setIno(file);
      holder.setSession(session);
      holder.setDataVersion(dataVersion);
    });
  }
  uint64_t epoch() {
    meta::Store store(kv);
    return meta::dataEpoch(store);
  }
  uint64_t version() {
    meta::Store store(kv);
    return meta::storedDataVersion(store, InodeId(file));
  }

  uint64_t file = create(kRoot, "f").ino;
};

TEST(StoredVersions, NeedTheFormatAndAllHolders) {
  constexpr uint32_t kFormat = firstFormatWith(Feature::STORED_DATA_VERSIONS);
  for (bool hasHolders : {false, true}) {
    VersionedWorld w(hasHolders ? kFormat - 1 : kFormat);
    if (hasHolders) w.completeHolders();
    w.addHolder(1);
    w.removeHolder(1, 77);
    w.truncate(w.file, 5);
    EXPECT_EQ(w.epoch(), 0U);
    EXPECT_EQ(w.version(), 0U);
    hasHolders ? w.raise(kFormat) : w.completeHolders();
    EXPECT_NE(w.epoch(), 0U);
  }
}

TEST(StoredVersions, ComeWithTheRemovalOfTheLastHolderAndGoWithTheFile) {
  VersionedWorld w;
  w.completeHolders();
  w.addHolder(1);
  w.addHolder(2);
  w.removeHolder(1, 76);
  EXPECT_EQ(w.version(), 0U);
  w.removeHolder(2, 77);
  w.addHolder(3);
  w.removeHolder(3, 0);
  EXPECT_EQ(w.version(), 77U);

  w.addHolder(4);
  w.unlink(TestWorld::kRoot, "f");
  EXPECT_EQ(w.reap(w.file).err, Errno::OK);
  w.removeHolder(4, 78);
  EXPECT_EQ(w.version(), 0U);
  EXPECT_EQ(w.problems(), "");
}

TEST(StoredVersions, MoveWithEachCommandThatChangesContents) {
  VersionedWorld w;
  w.completeHolders();
  auto source = w.create(TestWorld::kRoot, "source").ino;
  w.truncate(source, kB);
  std::set<uint64_t> seen{w.version()};
  auto moves = [&](const Result& result) {
    EXPECT_EQ(result.err, Errno::OK);
    return seen.insert(w.version()).second;
  };
  EXPECT_TRUE(moves(w.truncate(w.file, kB)));
  EXPECT_TRUE(moves(w.publish(w.file, kB, {})));
  EXPECT_TRUE(moves(w.punch(w.file, 0, 1)));
  EXPECT_TRUE(moves(w.clone(source, 0, 1, w.file, 0, kB)));
  EXPECT_FALSE(moves(w.chmod(w.file, 0600)));
}

TEST(StoredVersions, ARestoreEndsTheEpochForGood) {
  VersionedWorld w;
  w.completeHolders();
  auto first = w.epoch();
  w.startSession(100);
  w.raise();
  EXPECT_EQ(w.epoch(), first);
  EXPECT_EQ(w.run([](auto d) { d.setLeapAhead(1); }).err, Errno::OK);
  EXPECT_EQ(w.epoch(), 0U);
  w.completeHolders();
  EXPECT_GT(w.epoch(), first);
}

TEST(StoredVersions, ACountFromBeforeARestoreMayBeUsedAgain) {
  VersionedWorld w;
  w.completeHolders();
  w.addHolder(1);
  w.removeHolder(1, 77);
  EXPECT_EQ(w.run([](auto d) { d.setLeapAhead(1); }).err, Errno::OK);
  w.completeHolders();
  EXPECT_EQ(w.version(), 0U);
  w.addHolder(2);
  w.removeHolder(2, 77);
  EXPECT_EQ(w.version(), 77U);
}

}  // namespace
}  // namespace dfs
