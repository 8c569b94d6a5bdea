#include "storaged/block/legacy/torn_units.h"

#include "common/base/checksum.h"

namespace dfs::block {

Task<void> acceptTornUnits(StoreParts& parts, Journal& journal, BlockLocks& locks, BlockId block) {
  while (locks.isLocked(block)) co_await locks.nextUnlock();
  auto lock = locks.lock(block);
  auto found = co_await parts.index.fetchForUpdate(block, ~UnitSet());
  Intent intent;
  intent.block = block;
  intent.record = parts.index.find(block).orDefault(BlockRecord());
  if (!std::exchange(intent.record.doubtful, false)) co_return;
  // What was whole keeps its sum: bytes that have gone bad since do not become right.
  intent.changed =
      intent.record.layout.units() & found.sums.where([](uint64_t sum) { return sum == kTornSum; });
  auto torn = unitsIn(intent.changed);
  auto bytes = kj::heapArray<kj::byte>(kUnitBytes);
  for (auto unit : torn) {
    auto slot = intent.record.layout.only(unitRange(unit, unit + 1)).slots.begin()->first;
    auto err = co_await parts.segments.read(slot, unit * kUnitBytes, bytes);
    intent.sums.push_back(err == Errno::OK ? checksum(bytes) : kTornSum);
  }
  UnitAllocator::Claim none(parts.allocator, block);
  co_await journal.append(kj::mv(intent), kj::mv(found.sums), none, LoggedUnits());
}

}  // namespace dfs::block
