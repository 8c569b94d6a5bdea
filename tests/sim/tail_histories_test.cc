// What becomes of the bytes that a truncation cuts off.

#include "tests/sim/block_history.h"

namespace dfs {
namespace {

TEST(TailHistories, C9ADelayedReadSurvivesATruncation) {
  for (uint32_t size : {BlockHistory::kBlock, BlockHistory::kBlock + 100}) {
    BlockHistory c;
    auto file = c.make(0, "f");
    auto text = c.put(file, 0, 2 * c.kBlock);
    auto handle = c.open(1, "f");
    for (uint32_t i : {0, 1}) c.world.network.cut(c.clientName(1), c.storeName(i));
    uint32_t from = c.kBlock - 8192;
    auto reading = c.vfs(1).read(handle, from, 32768).eagerlyEvaluate(nullptr);
    c.pass(1'000);
    c.resize(file, size);
    c.pass(45'000);
    c.world.network.healAll();
    EXPECT_TRUE(c.textOf(c.get(kj::mv(reading))).starts_with(text.substr(from, size - from)));
  }
}

}  // namespace
}  // namespace dfs
