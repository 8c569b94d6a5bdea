#include "storaged/chain/scrub_order.h"

#include "tests/support/storaged/test_store.h"

namespace dfs {
namespace {

TEST(ScrubOrder, SmallBlocksComeAsTheyWereWrittenThenLargeOnesByIdAlsoAcrossRestarts) {
  store_test::World w(1);
  std::vector<BlockId> expected;
  for (uint32_t i = 0; i < 600; ++i) {
    expected.emplace_back(ChainId(1 + i % 7), 1 + i);
    ASSERT_EQ(w.apply(expected.back(), 1, 0, "small"), Errno::OK);
  }
  for (uint32_t chain : {7, 1}) {
    expected.emplace(expected.begin() + 600, ChainId(chain), 1000);
    ASSERT_EQ(w.apply(expected[600], 1, 1U << 20, "large"), Errno::OK);
  }
  ScrubOrder order(w.process->env.clock, *w.store, 100);
  std::vector<BlockId> visited;
  while (!order.isAtEnd()) {
    w.sim.wait(kj::Promise<void>(order.prepare()));
    if (auto next = order.take()) visited.push_back(*next);
    if (visited.size() == 150 || visited.size() == 601) order.seek(order.cursor());
  }
  EXPECT_EQ(visited, expected);
}

TEST(ScrubOrder, EveryBlockComesOnceWhereTheyAreMoreThanAWindow) {
  store_test::World w(1);
  std::multiset<BlockId> expected, visited;
  for (uint32_t i = 0; i < 1300; ++i)
    ASSERT_EQ(
        w.apply(*expected.emplace(ChainId(1 + i % 7), 1 + i), 1, i % 400 == 0 ? 1U << 20 : 0, "x"),
        Errno::OK);
  ScrubOrder order(w.process->env.clock, *w.store, 100, 500);
  while (!order.isAtEnd()) {
    w.sim.wait(kj::Promise<void>(order.prepare()));
    if (auto next = order.take()) visited.insert(*next);
    if (visited.size() % 333 == 0) order.seek(order.cursor());
  }
  EXPECT_EQ(visited, expected);
  EXPECT_NE(order.cursor().window.above, BlockId());
}

}  // namespace
}  // namespace dfs
