// Access times (M11): nobody waits for them, they cost no cached state, and each mount sees them when it should.

#include "tests/sim/history.h"

#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

namespace dfs {
namespace {

struct ReadTimes : History {
  static constexpr Time kLongAgo{1'000'000'000, 0};

  explicit ReadTimes(uint64_t seed = 7, bool delaysNames = true)
      : History({.stores = 1, .clients = 2, .replicas = 1, .delaysNames = delaysNames}, true,
                seed) {
    pass(2'000);
    home = get(vfs(0).mkdir(kRootInode, "home", 0777, {}))->ino;
    auto made = *get(vfs(0).create(home, name, 0644, O_RDWR | O_CREAT, {}));
    file = made.attr.ino;
    KJ_REQUIRE(write(0, made.opened.handle, "text") == Errno::OK);
    KJ_REQUIRE(get(vfs(0).fsync(file, false)) == Errno::OK);
    setAccessTime(0, file, kLongAgo);
    KJ_REQUIRE(get(vfs(1).lookup(kRootInode, "home")).ok());
    KJ_REQUIRE(get(vfs(1).lookup(home, name)).ok());
    handles = {made.opened.handle, get(vfs(1).open(file, O_RDWR, {}))->handle};
  }

  void setAccessTime(uint32_t i, InodeId ino, Time time) {
    SetAttr set;
    set.atime = true;
    set.to.atime = time;
    EXPECT_TRUE(get(vfs(i).setattr(ino, set, nullptr, {})).ok());
  }
  Time accessTime(uint32_t i, InodeId ino) { return get(vfs(i).getattr(ino))->atime; }
  void readFile(uint32_t i) {
    EXPECT_TRUE(get(vfs(i).getattr(file)).ok());
    EXPECT_EQ(read(i, handles.at(i)), "text");
  }
  void renameFile(uint32_t i) {
    EXPECT_TRUE(get(vfs(i).lookup(home, name)).ok());
    EXPECT_EQ(get(vfs(i).rename(home, name, home, name + "x", 0, {})), Errno::OK);
    name += "x";
  }
  void rewriteFile(uint32_t i) {
    EXPECT_EQ(write(i, handles.at(i), "text"), Errno::OK);
    EXPECT_EQ(get(vfs(i).fsync(file, false)), Errno::OK);
  }
  Task<uint32_t> walk(uint32_t i, InodeId directory, bool attrs = true) {
    // As du does. Returns the number of directories.
    auto handle = co_await vfs(i).opendir(directory);
    std::vector<InodeId> below;
    for (uint64_t cookie = 0;;) {
      auto page = co_await vfs(i).readdir(directory, *handle, cookie, 100, attrs);
      if (page->empty()) break;
      cookie = page->back().cookie;
      for (auto& entry : *page) {
        if (entry.kind == schema::Kind::DIRECTORY && entry.name[0] != '.')
          below.push_back(entry.ino);
      }
    }
    vfs(i).releasedir(*handle);
    auto attr = co_await vfs(i).getattr(directory);
    EXPECT_TRUE(attr->atime > attr->ctime);
    uint32_t count = 1;
    for (auto ino : below) {
      auto inside = co_await walk(i, ino, attrs);
      count += inside;
    }
    co_return count;
  }

  InodeId home, file;
  std::string name = "f";
  std::array<FileHandle, 2> handles{};
};

TEST(AccessTimeHistories, M11AStatWaitsForNoCommitAndOthersSeeTheSameTimeSoon) {
  ReadTimes c;
  c.readFile(1);
  auto before = c.nameCalls(1);
  auto shown = c.accessTime(1, c.file);
  EXPECT_TRUE(shown > c.kLongAgo);
  EXPECT_EQ(c.nameCalls(1), before);
  c.pass(200);
  EXPECT_EQ(c.accessTime(0, c.file), shown);
  EXPECT_EQ(c.accessTime(1, c.file), shown);
  EXPECT_EQ(c.read(1, c.handles[1]), "text");
  EXPECT_EQ(c.nameCalls(1), before + 1) << "attributes and block map stay cached";
}

TEST(AccessTimeHistories, M11ASecondWalkFetchesNothing) {
  constexpr uint32_t kDirectories = 300;
  ReadTimes c;
  for (uint32_t i = 1; i < kDirectories; ++i)
    ASSERT_TRUE(c.get(c.vfs(0).mkdir(c.home, "d" + std::to_string(i), 0755, {})).ok());
  c.pass(70'000);  // its leases go back
  ASSERT_TRUE(c.get(c.vfs(1).getattr(c.home)).ok());
  auto before = c.nameCalls(1);
  EXPECT_EQ(c.get<uint32_t>(c.walk(1, c.home)), kDirectories);
  c.pass(1'000);
  EXPECT_LE(c.nameCalls(1) - before, kDirectories + 20);
  before = c.nameCalls(1);
  EXPECT_EQ(c.get<uint32_t>(c.walk(1, c.home)), kDirectories);
  c.pass(1'000);
  EXPECT_EQ(c.nameCalls(1), before);
}

TEST(AccessTimeHistories, M11AListingIsCachedWhileItsAccessTimeIsInFlight) {
  ReadTimes c(7, false);
  auto handle = *c.get(c.vfs(1).opendir(c.home));
  ASSERT_TRUE(c.get(c.vfs(1).getattr(c.home)).ok());
  // The update waits for the name server's disk.
  c.machineOf(c.nameMachine(0)).disk.setDelayUs(10, 100, 2'000'000, 2'000'000);
  ASSERT_TRUE(c.get(c.vfs(1).readdir(c.home, handle, 0, 1, false)).ok());
  c.pass(700);
  ASSERT_EQ(c.statistics(1)["name"]["mutationsInFlight"], 1);
  EXPECT_EQ(c.get<uint32_t>(c.walk(1, c.home, false)), 1U);
  auto before = c.nameCalls(1);
  EXPECT_EQ(c.get<uint32_t>(c.walk(1, c.home, false)), 1U);
  c.pass(5'000);
  EXPECT_EQ(c.get<uint32_t>(c.walk(1, c.home, false)), 1U);
  EXPECT_EQ(c.nameCalls(1), before);
}

TEST(AccessTimeHistories, M11ATimeThatIsSetElsewhereWinsAlsoIfTheReaderThenGetsTheLease) {
  ReadTimes c;
  Time set{c.kLongAgo.sec + 1, 0};
  c.readFile(1);
  c.setAccessTime(0, c.file, set);
  EXPECT_EQ(c.write(1, c.handles[1], "text"), Errno::OK);
  EXPECT_EQ(c.accessTime(1, c.file), set);
  c.pass(2'000);
  EXPECT_EQ(c.accessTime(1, c.file), set);
  EXPECT_EQ(c.accessTime(0, c.file), set);
}

class AccessTimeOracle {
  // What docs/consistency.md promises of one file on two mounts.
 public:
  void set(Time time) {
    set_ = time;
    hasRead_ = {};
    floor_ = {};
  }
  void read(uint32_t i) { hasRead_.at(i) = true; }
  void changed(uint32_t i) { floor_.at(1 - i) = {}; }
  void check(uint32_t i, Time shown) {
    if (!hasRead_[0] && !hasRead_[1]) EXPECT_EQ(shown, set_);
    if (!hasRead_.at(1 - i)) EXPECT_FALSE(shown < floor_.at(i)) << "it has gone back";
    floor_.at(i) = shown;
  }
  void checkMoved(uint32_t i, Time shown) {
    EXPECT_TRUE(shown > set_);
    check(i, shown);
  }

 private:
  Time set_ = ReadTimes::kLongAgo;
  std::array<bool, 2> hasRead_{};  // since it was set
  std::array<Time, 2> floor_{};
};

void randomAccessStep(ReadTimes& c, AccessTimeOracle& oracle, SimRandom& random, uint32_t i) {
  auto kind = random.below(100);
  if (kind < 20) {
    Time time{c.kLongAgo.sec + static_cast<int64_t>(random.below(3)), 0};
    c.setAccessTime(i, c.file, time);
    oracle.set(time);
  } else if (kind < 50) {
    c.readFile(i);
    oracle.read(i);
    if (random.chance(60)) oracle.checkMoved(i, c.accessTime(i, c.file));
    if (!random.chance(20)) return;
    c.pass(1'000);
    oracle.checkMoved(1 - i, c.accessTime(1 - i, c.file));
  } else if (kind < 70) {
    random.chance(50) ? c.renameFile(i) : c.rewriteFile(i);
    oracle.changed(i);
  } else if (kind < 90) {
    oracle.check(i, c.accessTime(i, c.file));
  } else {
    c.pass(random.below(700));
  }
}

TEST(AccessTimeHistories, M11RandomReadsAndChangesShowOnlyPromisedTimes) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    ReadTimes c(seed, seed % 3 != 0);
    SimRandom random(seed);
    AccessTimeOracle oracle;
    uint32_t mount = 0;
    for (int step = 0; step < 300 && !HasFailure(); ++step) {
      SCOPED_TRACE("seed " + std::to_string(seed) + ", step " + std::to_string(step));
      if (random.chance(25)) mount = 1 - mount;
      randomAccessStep(c, oracle, random, mount);
    }
  }
}

}  // namespace
}  // namespace dfs
