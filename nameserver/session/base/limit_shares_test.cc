#include "nameserver/session/base/limit_shares.h"

#include <gtest/gtest.h>

#include <numeric>
#include <random>

namespace dfs {
namespace {

TEST(LimitShares, ClientsTogetherUseTheLimitOrAllThatTheyWant) {
  std::vector<LoadLimit> limits{{7, "", {1000}}};
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    LimitShares shares;
    std::vector<double> wanted(1 + random() % 10), used(wanted.size());
    for (uint64_t second = 0; second < 40; ++second) {
      for (size_t i = 0; i < wanted.size(); ++i) {
        if (second % 10 == 0) wanted[i] = static_cast<double>(random() % (i % 2 == 0 ? 100 : 2000));
        LimitShares::Client client{SessionId(i + 1), std::to_string(i % (1 + seed % 5))};
        shares.report(client, {{7, {used[i], 0, 0}}}, limits, second * 1000);
        used[i] = std::min(wanted[i], shares.sharesOf(client, limits, second * 1000).at(7)[0]);
      }
      if (second % 10 != 9) continue;
      ASSERT_NEAR(std::reduce(used.begin(), used.end()),
                  std::min(std::reduce(wanted.begin(), wanted.end()), 1000.0), 20)
          << seed;
    }
  }
}

TEST(LimitShares, ALyingMachineTakesOnePartAndNothingOfAnotherMachine) {
  std::vector<LoadLimit> limits{{7, "", {1000}}, {kUnknownUid, "honest", {60}}};
  LimitShares shares;
  for (uint64_t id = 2; id < 50; ++id)
    shares.report({SessionId(id), "liar"}, {{7, {1e9, 0, 0}}, {kMachineShare, {1e9, 0, 0}}}, limits,
                  0);
  LimitShares::Client honest{SessionId(1), "honest"};
  EXPECT_EQ(shares.sharesOf(honest, limits, 0).at(7)[0], 500);
  EXPECT_EQ(shares.sharesOf(honest, limits, 0).at(kMachineShare)[0], 60);
  EXPECT_FALSE(shares.sharesOf({SessionId(2), "liar"}, limits, 0).contains(kMachineShare));
  EXPECT_EQ(shares.sharesOf(honest, limits, LimitShares::kUseOutdatedMs).at(7)[0], 1000);
}

}  // namespace
}  // namespace dfs
