#include "storaged/block/legacy/startup_scan.h"

#include "common/async/work_budget.h"

namespace dfs::block {
namespace {

constexpr uint32_t kMarkedAtOnce = 16;
constexpr size_t kScannedPerSlice = 4096;

}  // namespace

Task<void> countUsage(StoreParts& parts) {
  WorkBudget budget(parts.env.clock.timer(), kScannedPerSlice);
  while (parts.index.countMore()) {
    co_await parts.index.prefetch(BlockId());
    co_await budget.spend(kUnitsPerBlock / kUnitsPerGroup);
  }
}

Task<void> findFreeSlots(StoreParts& parts) {
  WorkBudget budget(parts.env.clock.timer(), kScannedPerSlice);
  parts.pool.startMarking();
  for (BlockId above;;) {
    auto blocks = parts.index.list(above, kMarkedAtOnce);
    if (blocks.empty()) break;
    above = blocks.back();
    for (auto block : blocks) {
      auto record = parts.index.peek(block).orDefault(BlockRecord());
      for (auto& [slot, units] : record.layout.slots) parts.pool.markUsed(slot, record.shared);
    }
    co_await parts.index.prefetch(above);
    co_await budget.spend(blocks.size());
  }
  co_await parts.pool.allMarked();
}

}  // namespace dfs::block
