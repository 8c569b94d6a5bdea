// Histories in which stores have not registered with the name server: they are late, or are refused.

#include "tests/sim/history.h"

namespace dfs {
namespace {

TEST(RegistrationHistories, FallocateWaitsWhileNoStoreHasReportedItsSpace) {
  History c;
  auto made = c.make(0, "f");
  c.killServers();
  c.startNames();
  ASSERT_EQ(c.get(c.vfs(0).statfs())->bytes, 0U);
  auto allocating =
      c.vfs(0)
          .fallocate(made.opened.handle, SpaceChange::ALLOCATE, 0, kUnitBytes, false, nullptr)
          .eagerlyEvaluate(nullptr);
  c.pass(1000);
  EXPECT_FALSE(allocating.poll(c.world.scope));
  c.startAll();
  EXPECT_EQ(c.get(kj::mv(allocating)), Errno::OK);
  EXPECT_EQ(c.get(c.vfs(1).getattr(made.attr.ino))->allocated, kUnitBytes);
}

std::optional<uint32_t> storeThatCompares(History& c, ChainId id) {
  // The member that is to serve first after an outage, once it has compared its blocks (C5).
  auto view = c.view().orDefault(View());
  const auto* chain = view.chain(id);
  if (chain == nullptr || chain->servingCount() != 0) return std::nullopt;
  for (const auto& member : chain->members) {
    if (member.state == MemberState::SYNCING)
      return view.node(member.node)->name == c.storeName(0) ? 0 : 1;
  }
  return std::nullopt;
}

TEST(RegistrationHistories, C11AChainDoesNotWaitForTheBlocksOfADiskThatIsNotAdmitted) {
  // That disk is admitted only when the chain serves, so each would wait for the other.
  History c;
  auto made = c.makeWritten("freed", "only on the older disk");
  ASSERT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, false)), Errno::OK);
  auto block = c.blocksOf(made.attr.ino).at(0).block;
  std::vector<SimDisk::Copy> olderDisks;
  for (uint32_t i = 0; i < 2; ++i) {
    c.stopStore(i);
    olderDisks.push_back(c.machineOf(c.storeName(i)).disk.copy());
    c.startStore(i);
    ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  }
  ASSERT_TRUE(c.get(c.vfs(0).setattr(made.attr.ino, {.size = true}, nullptr, {})).ok());
  ASSERT_TRUE(c.passUntil([&]() { return c.storesWith(block).empty(); }, 120'000));
  c.save(0, "kept");

  // Both return from a power cut, but cannot compare their blocks yet.
  c.powerCutAll();
  c.world.network.cut(c.storeName(0), c.storeName(1));
  c.world.network.cut(c.storeName(1), c.storeName(0));
  c.startAll();
  c.pass(3000);
  auto chosen = storeThatCompares(c, block.chain());
  if (!chosen) FAIL() << "no member compares its blocks";

  // The other one restarts with its older disk. Without a name server, the view still lists it as online.
  uint32_t other = 1 - *chosen;
  c.killNames();
  c.killStore(other);
  c.machineOf(c.storeName(other)).disk.putBack(olderDisks[other]);
  c.world.network.healAll();
  c.startStore(other);
  c.pass(10'000);
  ASSERT_EQ(c.storesWith(block), std::vector{other});
  ASSERT_GT(c.world.network.writes(c.storeName(other), c.storeName(*chosen)), 0U);

  c.startNames();
  c.pass(20'000);
  ASSERT_GT(c.view().orDefault(View()).chains.at(block.chain()).servingCount(), 0U);
  ASSERT_TRUE(c.waitHealthy(60'000)) << c.trouble();
  c.expectSaved(1, "kept");
}

}  // namespace
}  // namespace dfs
