#include "common/net/resolver.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>

namespace dfs {
namespace {

using Addresses = std::vector<std::string>;

TEST(Resolver, ASlowLookupBlocksNothingAndIsNotRepeated) {
  // Method: the lookup answers only after callers have timed out on the loop and given up.
  auto io = kj::setupAsyncIo();
  std::promise<void> release;
  std::atomic<int> lookups = 0;
  Resolver resolver(*io.lowLevelProvider,
                    [&lookups, released = release.get_future().share()](auto&) {
                      ++lookups;
                      released.wait();
                      return HostAddresses{{"192.0.2.1", "[2001:db8::1]"}, ""};
                    });
  for (int i = 0; i < 3; ++i) {
    auto abandoned = resolver.resolve("slow:7400");
    io.provider->getTimer().afterDelay(1 * kj::MILLISECONDS).wait(io.waitScope);
  }
  auto last = resolver.resolve("slow:7410");
  release.set_value();
  EXPECT_EQ(kj::mv(last).wait(io.waitScope), (Addresses{"192.0.2.1:7410", "[2001:db8::1]:7410"}));
  EXPECT_EQ(lookups, 1);
  resolver.resolve("slow:7410").wait(io.waitScope);
  EXPECT_EQ(lookups, 2) << "an address may change, so none is cached";
}

TEST(Resolver, LooksUpNamesOnly) {
  auto io = kj::setupAsyncIo();
  Resolver resolver(*io.lowLevelProvider, [](auto&) { return HostAddresses{{}, "no such name"}; });
  for (auto* address : {"127.0.0.1:1", "[::1]:1", "*:1", "unix:/a", "unix:/a:b"}) {
    EXPECT_EQ(resolver.resolve(address).wait(io.waitScope), Addresses{address});
  }
  auto failure =
      kj::runCatchingExceptions([&]() { resolver.resolve("nobody:1").wait(io.waitScope); });
  EXPECT_NE(strstr(KJ_ASSERT_NONNULL(failure).getDescription().cStr(), "no such name"), nullptr);
}

}  // namespace
}  // namespace dfs
