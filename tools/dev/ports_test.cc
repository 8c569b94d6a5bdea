#include "tools/dev/ports.h"

#include <gtest/gtest.h>
#include <kj/async-io.h>

namespace dfs {
namespace {

TEST(Ports, AReservedPortGoesToOneClusterAndItsDaemonCanListen) {
  uint16_t port = 11'000;
  kj::AutoCloseFd reservation;
  while (reservation == nullptr && ++port < 12'000) reservation = reservePort(port);
  ASSERT_TRUE(reservation != nullptr);
  EXPECT_TRUE(reservePort(port) == nullptr);
  EXPECT_TRUE(canListenOn(port));

  auto io = kj::setupAsyncIo();
  auto address = io.provider->getNetwork().parseAddress("127.0.0.1", port).wait(io.waitScope);
  auto daemon = address->listen();
  reservation = nullptr;
  EXPECT_FALSE(canListenOn(port));
  EXPECT_TRUE(reservePort(port) == nullptr);
}

}  // namespace
}  // namespace dfs
