// Method: pure functions; the one that asks a stream gets real ones, on loopback.

#include "common/net/address.h"

#include "common/host/real_env.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>

namespace dfs {
namespace {

struct Bound {
  explicit Bound(const char* ip, uint16_t port) {
    auto v4 = reinterpret_cast<sockaddr_in*>(&storage);
    auto v6 = reinterpret_cast<sockaddr_in6*>(&storage);
    if (inet_pton(AF_INET, ip, &v4->sin_addr) == 1) {
      v4->sin_family = AF_INET;
      v4->sin_port = htons(port);
    } else {
      inet_pton(AF_INET6, ip, &v6->sin6_addr);
      v6->sin6_family = AF_INET6;
      v6->sin6_port = htons(port);
    }
  }
  operator const sockaddr*() const { return reinterpret_cast<const sockaddr*>(&storage); }
  sockaddr_storage storage{};
};

TEST(Address, LoopbackAndWhatStandsForAllLeadTheCallerToHimself) {
  EXPECT_TRUE(isLoopback("127.0.0.1:7400"));
  EXPECT_TRUE(isLoopback("unix:/run/x"));
  EXPECT_FALSE(isLoopback("10.0.0.1:7400"));
  EXPECT_FALSE(isLoopback("0.0.0.0:7400"));
  for (auto own : {"127.0.1.1:1", "localhost:1", "[::1]:1", "unix:/x", "0.0.0.0:1", "[::]:1"}) {
    EXPECT_TRUE(meansTheCaller(own)) << own;
  }
  for (auto other : {"10.0.0.1:1", "host1:1", "[fe80::1]:1"}) {
    EXPECT_FALSE(meansTheCaller(other)) << other;
  }
}

TEST(Address, OthersCallWhatWasWrittenUnlessThatMeansNobodyHere) {
  EXPECT_EQ(calledAt("host2:0", Bound("10.0.0.2", 7410), "me"), "host2:7410");
  EXPECT_EQ(calledAt("10.0.0.2:7410", Bound("10.0.0.2", 7410), "me"), "10.0.0.2:7410");
  EXPECT_EQ(calledAt("localhost:7410", Bound("127.0.0.1", 7410), "me"), "localhost:7410");
  EXPECT_EQ(calledAt("alias:7410", Bound("127.0.0.1", 7410), "me"), "127.0.0.1:7410");
  EXPECT_EQ(calledAt("host2:7410", Bound("::1", 7410), "me"), "[::1]:7410");
  for (auto all : {"0.0.0.0", "::", "::ffff:0.0.0.0"}) {
    EXPECT_EQ(calledAt("0.0.0.0:0", Bound(all, 7410), "me"), "me:7410") << all;
    EXPECT_EQ(calledAt("host2:7410", Bound(all, 7410), "me"), "host2:7410") << all;
  }
}

TEST(Address, AMachinesOwnNameIsNoLoopbackWhateverDebianSays) {
  EXPECT_TRUE(isOwnNameOnDebian("host2:7410", "127.0.1.1:7410"));
  EXPECT_FALSE(isOwnNameOnDebian("127.0.1.1:7410", "127.0.1.1:7410"));
  EXPECT_FALSE(isOwnNameOnDebian("alias:7410", "127.0.0.1:7410"));
  EXPECT_FALSE(isOwnNameOnDebian("host2:7410", "10.0.0.2:7410"));
}

TEST(Address, WhoCallsFromThisMachineIsKnown) {
  auto io = kj::setupAsyncIo();
  auto network = newRealNetwork(io);
  auto listener = network->listen("127.0.0.1:0").wait(io.waitScope);
  auto called = network->connect(listener->address());
  auto accepted = listener->accept().wait(io.waitScope);
  EXPECT_EQ(originOf(*accepted), Origin::HERE);
  auto pipe = kj::newTwoWayPipe();  // tells nothing
  EXPECT_EQ(originOf(*pipe.ends[0]), Origin::HERE);
}

}  // namespace
}  // namespace dfs
