// What a store serves, and what it does not.

#include "tests/sim/block_history.h"

namespace dfs {
namespace {

TEST(BlockHistories, C4AStoreServesNothingOnceItsLeaseIsOver) {
  BlockHistory c;
  auto text = c.put(c.make(0, "f"), 0, c.kBlock);
  auto handle = c.open(1, "f");
  for (uint32_t i : {0, 1}) c.world.network.cut(c.clientName(1), c.storeName(i));
  auto reading = c.vfs(1).read(handle, 0, 8192).eagerlyEvaluate(nullptr);
  c.pass(100);    // it has the block map
  c.killNames();  // so no new view stops it
  c.pass(kNodeLeaseMs + 100);
  c.world.network.healAll();
  c.pass(5000);
  EXPECT_FALSE(reading.poll(c.world.scope));
  c.startNames();
  EXPECT_TRUE(c.textOf(c.get(kj::mv(reading))) == text.substr(0, 8192));
}

TEST(BlockHistories, C9AnUpdateIsNotServedBeforeAllReplicasHaveIt) {
  History c({.stores = 3, .replicas = 3});
  auto& network = c.world.network;
  const std::string before(BlockHistory::kBlock, 'o'), after(8192, 'n');
  for (int i = 0; i < 20; ++i) {  // some of these are read from the head of their chain
    auto name = "f" + std::to_string(i);
    auto file = c.makeWritten(name.c_str(), before);
    auto handle = c.open(1, name.c_str());
    for (uint32_t s : {0, 1, 2}) network.cut(c.clientName(1), c.storeName(s));
    auto reading = c.vfs(1).read(handle, 0, after.size()).eagerlyEvaluate(nullptr);
    c.pass(100);  // it has the block map
    for (uint32_t s : {0, 1, 2}) {
      for (uint32_t other : {1, 2}) network.cut(c.storeName(s), c.storeName((s + other) % 3));
    }
    EXPECT_EQ(c.write(0, file.opened.handle, after), Errno::OK);
    auto syncing = c.vfs(0).fsync(file.attr.ino, false).eagerlyEvaluate(nullptr);
    c.pass(200);
    for (uint32_t s : {0, 1, 2}) network.heal(c.clientName(1), c.storeName(s));
    c.pass(200);
    bool isEarly = reading.poll(c.world.scope);
    network.healAll();
    auto got = BlockHistory::textOf(c.get(kj::mv(reading)));
    EXPECT_TRUE(got == before.substr(0, after.size()) || (!isEarly && got == after)) << name;
    EXPECT_EQ(c.get(kj::mv(syncing)), Errno::OK);
    ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  }
}

TEST(BlockHistories, R1AWritePastTheEndRevealsNothingThatWasCutOff) {
  BlockHistory c;
  auto file = c.make(0, "f");
  auto text = c.put(file, 0, 40'000).substr(0, 100);
  c.resize(file, text.size());
  text.resize(30'000);
  text += c.put(file, text.size(), 100);
  EXPECT_TRUE(c.contents(file.attr.ino) == text);
}

}  // namespace
}  // namespace dfs
