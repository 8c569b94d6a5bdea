#include "common/host/own_address.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(AddressFollower, FollowsOnlyAnAddressThatWasLocal) {
  AddressFollower follower("/nonexistent");
  auto expect = [&](const std::vector<LocalAddress>& local, const std::string& host) {
    EXPECT_EQ(follower.current({"10.0.0.1:7", "192.0.2.1:7", "name:7"}, local),
              (std::vector<std::string>{host + ":7", "192.0.2.1:7", "name:7"}));
  };
  expect({{"10.0.0.1", "eth0"}, {"10.9.9.9", "eth0"}}, "10.0.0.1");
  expect({{"172.17.0.1", "docker0"}, {"[fd00::1]", "eth0"}, {"169.254.1.1", "eth0"}}, "10.0.0.1");
  expect({{"10.9.9.9", "eth0"}}, "10.9.9.9");
  expect({{"10.9.9.9", "eth0"}, {"10.0.0.2", "eth0"}}, "10.0.0.2");
  expect({{"10.0.0.3", "eth0"}, {"10.0.0.2", "eth0"}}, "10.0.0.2");
  expect({{"10.0.0.2", "eth0"}, {"10.0.0.1", "eth1"}}, "10.0.0.1");
}

}  // namespace
}  // namespace dfs
