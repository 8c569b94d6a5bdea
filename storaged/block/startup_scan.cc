#include "storaged/block/startup_scan.h"

namespace dfs::block {
namespace {

constexpr uint32_t kMarkedAtOnce = 4096;
constexpr uint64_t kSweepDelayMs = 5'000;
constexpr uint64_t kSweepRestPerWork = 9;
constexpr uint32_t kSweptAtOnce = 64;

kj::Promise<void> restMs(StoreParts& parts, uint64_t ms) {
  return parts.env.clock.timer().afterDelay(ms * kj::MILLISECONDS);
}

Task<void> markSlots(StoreParts& parts) {
  parts.pool.startMarking();
  for (BlockId above;;) {
    auto blocks = parts.index.list(above, kMarkedAtOnce);
    if (blocks.empty()) break;
    above = blocks.back();
    for (auto block : blocks) {
      auto record = parts.index.peek(block).orDefault(BlockRecord());
      for (auto& [slot, units] : record.layout.slots) parts.pool.markUsed(slot, record.shared);
    }
    co_await restMs(parts, 1);
  }
  parts.pool.allMarked();
}

Task<void> sweepAll(StoreParts& parts) {
  uint64_t nextSlot = 0;
  for (BlockId above; !parts.health.failed();) {
    auto beganMs = parts.env.clock.bootMs();
    auto slots = parts.pool.takeFree(nextSlot, kSweptAtOnce);
    auto blocks = parts.index.list(above, kSweptAtOnce);
    if (slots.empty() && blocks.empty()) break;
    if (!slots.empty()) nextSlot = slots.back().slot + 1;
    auto err = co_await parts.pool.release(kj::mv(slots));
    for (auto block : blocks) {
      if (err == Errno::OK) err = co_await parts.allocator.sweep(block);
      above = block;
    }
    parts.health.check(err, "punching unused space");
    co_await restMs(parts, 1 + kSweepRestPerWork * (parts.env.clock.bootMs() - beganMs));
  }
}

}  // namespace

Task<void> countUsage(StoreParts& parts) {
  while (parts.index.countMore()) co_await restMs(parts, 1);
}

Task<void> findFreeSpace(StoreParts& parts) {
  co_await markSlots(parts);
  if (parts.index.blockCount() == 0 && !parts.pool.hasFree()) co_return;
  co_await restMs(parts, kSweepDelayMs);
  co_await sweepAll(parts);
}

}  // namespace dfs::block
