#include "nameserver/session/leases/contention.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

struct TreeRemoval : testing::Test {
  static constexpr InodeId kDirectory{7}, kOther{8};
  static constexpr SessionId kRemover{1}, kReader{2};

  void remove(int names, bool areHindered = true, uint64_t nowMs = 0) {
    for (int n = 0; n < names; ++n) contention.removed(kRemover, areHindered, nowMs);
  }

  Contention contention;
};

TEST_F(TreeRemoval, BeginsWithSixteenHinderedRemovals) {
  remove(100, false);
  remove(15);
  EXPECT_FALSE(contention.mayPreempt(kDirectory, kRemover));
  remove(1);
  EXPECT_TRUE(contention.mayPreempt(kDirectory, kRemover));
  EXPECT_FALSE(contention.mayPreempt(kDirectory, kReader));
  EXPECT_FALSE(contention.mayPreempt(kRootInode, kRemover));
}

TEST_F(TreeRemoval, EndsWithARecallOrAPause) {
  remove(16);
  contention.recalled(kOther, kRemover, 0);
  EXPECT_FALSE(contention.isRemovingTree(kRemover));
  remove(16);
  remove(1, false, 2'000);
  contention.expire(4'000);
  EXPECT_TRUE(contention.isRemovingTree(kRemover));
  contention.expire(4'001);
  EXPECT_FALSE(contention.isRemovingTree(kRemover));
}

TEST_F(TreeRemoval, TakesWhatWasRecalledUnlessOthersStillUseIt) {
  contention.recalled(kDirectory, kRemover, 0);
  contention.used(kDirectory, kReader);
  EXPECT_FALSE(contention.mayOffer(kDirectory, kRemover));
  remove(16);
  EXPECT_TRUE(contention.mayOffer(kDirectory, kRemover));
  contention.used(kDirectory, kReader);
  EXPECT_FALSE(contention.mayPreempt(kDirectory, kRemover));
  for (int n = 0; n < 15; ++n) contention.changed(kDirectory, kRemover);
  EXPECT_FALSE(contention.mayPreempt(kDirectory, kRemover));
  contention.changed(kDirectory, kRemover);
  EXPECT_TRUE(contention.mayPreempt(kDirectory, kRemover));
}

}  // namespace
}  // namespace dfs
