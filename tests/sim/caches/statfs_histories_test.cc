// The cache of statfs (M12): a loop is cheap, and the mount's own changes show at once.

#include "fuse-client/vfs/quotas.h"
#include "tests/sim/history.h"
#include "tests/sim/secure_history.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace dfs {
namespace {

struct StatfsHistory : History {
  static constexpr uint64_t kLimitBytes = 64 << 20;
  static constexpr uint64_t kLimitInodes = 1000;

  explicit StatfsHistory(uint64_t seed = 7, bool delaysNames = true)
      : History({.stores = 1, .clients = 2, .replicas = 1, .delaysNames = delaysNames}, true,
                seed) {
    pass(2'000);
    home = get(vfs(0).mkdir(kRootInode, "home", 0777, {}))->ino;
    KJ_REQUIRE(get(vfs(0).quotas().set(home, {kLimitBytes, kLimitInodes}, {})) == Errno::OK);
    pass(10'000);
  }
  FsStat look(uint32_t i) { return *get(vfs(i).statfs(home)); }

  InodeId home;
};

TEST(StatfsHistories, M12ALoopAsksOnceASecondAndSeesOtherMountsAsOften) {
  StatfsHistory c;
  auto before = c.nameCalls(1);
  auto first = c.look(1);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(c.look(1).bytes, c.kLimitBytes);
  EXPECT_EQ(c.nameCalls(1), before + 1);
  EXPECT_NE(c.get(c.vfs(1).statfs(kRootInode))->bytes, c.kLimitBytes);
  ASSERT_TRUE(c.get(c.vfs(0).symlink(c.home, "l", "t", {})).ok());
  ASSERT_EQ(c.get(c.vfs(0).fsync(c.home, false)), Errno::OK);
  c.pass(1'000);
  EXPECT_EQ(c.look(1).inodesFree, first.inodesFree - 1);
}

TEST(StatfsHistories, M12AWriteCountsBeforeAndAfterItsCommit) {
  StatfsHistory c;
  auto made = *c.get(c.vfs(0).create(c.home, "f", 0644, O_RDWR | O_CREAT, {}));
  c.pass(10'000);
  auto before = c.look(0).bytesFree;
  ASSERT_EQ(c.write(0, made.opened.handle, std::string(8192, 'x')), Errno::OK);
  c.pass(2'000);
  EXPECT_EQ(c.look(0).bytesFree, before - 8192);
  ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
  EXPECT_EQ(c.look(0).bytesFree, before - 8192);
}

TEST(StatfsHistories, M12OwnChangesShowAtOnce) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    StatfsHistory c(seed, seed % 2 == 0);
    SimRandom random(seed);
    auto empty = c.look(0).inodesFree;
    std::vector<std::string> names;
    for (int step = 0; step < 40; ++step) {
      c.pass(random.below(3'000));
      ASSERT_EQ(c.look(0).inodesFree, empty - names.size());
      if (names.empty() || random.chance(60)) {
        names.push_back(std::to_string(step));
        auto made = c.get(c.vfs(0).symlink(c.home, names.back(), "t", {}));
        c.vfs(0).forget(made->ino, 1);
      } else {
        ASSERT_EQ(c.get(c.vfs(0).unlink(c.home, names.back(), {})), Errno::OK);
        names.pop_back();
      }
      ASSERT_EQ(c.look(0).inodesFree, empty - names.size()) << "seed " << seed << ", step " << step;
    }
  }
}

TEST(StatfsHistories, M12ARevokedMachineGetsNoCachedAnswer) {
  SecureHistory c;
  c.restartClientAs(1, Role::CLIENT);
  c.pass(10'000);
  ASSERT_TRUE(c.get(c.vfs(1).statfs()).ok());
  ASSERT_EQ(c.revoke(c.clientName(1)).getErr(), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(1).statfs()).err(), Errno::ACCESS);
}

}  // namespace
}  // namespace dfs
