// Method: one store on a simulated disk; held() is compared with the units that were written.

#include "storaged/block/format.h"
#include "tests/support/storaged/test_store.h"

namespace dfs::store_test {
namespace {

uint64_t unitsHeld(World& w) {
  auto held = w.store->held();
  return KJ_ASSERT_NONNULL(held)[ChainId(1)] / kUnitBytes;
}

TEST(DiskUsage, HolesDoNotCount) {
  World w(1);
  BlockId block(ChainId(1), 1);
  ASSERT_EQ(w.apply(block, 1, 5 * kUnitBytes, "in a small slot"), Errno::OK);
  ASSERT_EQ(w.apply(block, 2, kBlockBytes - 10, "moves it"), Errno::OK);
  ASSERT_EQ(w.apply(block, 3, kBlockBytes - 10, "again"), Errno::OK);
  EXPECT_EQ(unitsHeld(w), 2u);
  for (int starts = 0; starts < 2; ++starts) {  // from the log, then from the index
    w.kill();
    w.open();
    EXPECT_EQ(unitsHeld(w), 2u);
  }
  ASSERT_EQ(w.apply(block, 4, 0, "cuts it", 3 * kUnitBytes), Errno::OK);
  EXPECT_EQ(unitsHeld(w), 1u);
  ASSERT_EQ(w.store->erase(block).wait(w.sim.scope), Errno::OK);
  EXPECT_EQ(unitsHeld(w), 0u);
}

TEST(DiskUsage, TotalsThatAnOlderReleaseLeftBehindAreRecounted) {
  World w(1, 512 << 20, Format::LMDB);
  for (uint64_t i = 1; i <= 600; ++i) {
    ASSERT_EQ(w.apply(BlockId(ChainId(1), i), 1, 3 * kUnitBytes, "x"), Errno::OK);
  }
  w.store->close().wait(w.sim.scope);
  w.store = nullptr;
  auto stale = block::encode(block::Usage{1, {{ChainId(1), 2}}});
  EXPECT_EQ(stale, std::string("\1\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0", 24));
  auto index = w.process->env.disk.openKv("index").wait(w.sim.scope);
  index->put(block::kMetaTable, block::bytesOf("usage"), block::bytesOf(stale));
  ASSERT_EQ(index->commit().wait(w.sim.scope), Errno::OK);
  index = nullptr;
  w.upgrade();
  for (uint64_t i : {1, 600}) {  // behind the scan, and ahead of it
    ASSERT_EQ(w.apply(BlockId(ChainId(1), i), 2, 0, "x"), Errno::OK);
  }
  w.process->env.clock.timer().afterDelay(kj::SECONDS).wait(w.sim.scope);
  EXPECT_EQ(unitsHeld(w), 602u);
}

}  // namespace
}  // namespace dfs::store_test
