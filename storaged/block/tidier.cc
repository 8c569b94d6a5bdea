#include "storaged/block/tidier.h"

#include "storaged/block/new_units.h"
#include "storaged/block/sharing.h"

namespace dfs::block {
namespace {

constexpr uint64_t kSweepDelayMs = 5'000;
constexpr uint64_t kSweepRestPerWork = 9;
constexpr uint32_t kSweptAtOnce = 64;
constexpr uint32_t kBlocksSweptAfterCrash = 32;
constexpr uint32_t kRunsSweptAfterCrash = 16;  // of each kind; they are taken lowest first

}  // namespace

Task<bool> Tidier::punchNextFree(uint64_t& from, size_t kindsEnd) {
  for (; kindOf(from) < kindsEnd && !parts_.health.failed(); from = firstSlot(kindOf(from) + 1)) {
    auto end = co_await parts_.pool.punchFree(from);
    if (end.err() == Errno::NO_ENT) continue;
    parts_.health.check(end.err(), "punching unused space");
    if (end.ok()) from = *end;
    co_return end.ok();
  }
  co_return false;
}

Task<void> Tidier::sweep(BlockId block) {
  auto err = co_await parts_.allocator.sweep(block);
  parts_.health.check(err, "punching unused space");
}

Task<void> Tidier::sweepAll() {
  auto& clock = parts_.env.clock;
  if (parts_.index.blockCount() == 0 && !parts_.pool.hasFree()) co_return;
  co_await clock.sleep(kSweepDelayMs);
  uint64_t nextSlot = 0;
  BlockId above;
  for (bool hasMore = true; hasMore && !parts_.health.failed();) {
    auto beganMs = clock.bootMs();
    for (uint32_t i = 0; i < kSweptAtOnce && hasMore; ++i) {
      hasMore = co_await punchNextFree(nextSlot, kSlotBytes.size());
      co_await parts_.index.prefetch(above, 2);
      auto next = parts_.index.list(above, 1);
      if (next.empty()) continue;
      hasMore = true;
      above = next[0];
      co_await sweep(above);
    }
    auto restMs = 1 + kSweepRestPerWork * (clock.bootMs() - beganMs);
    co_await clock.sleep(restMs);
  }
}

Task<void> Tidier::sweepAfterCrash(std::set<BlockId> lastWritten) {
  if (parts_.index.blockCount() <= kBlocksSweptAfterCrash) {
    for (auto block : parts_.index.list(BlockId(), kBlocksSweptAfterCrash))
      lastWritten.insert(block);
  }
  for (auto block : lastWritten) co_await sweep(block);
  for (size_t kind = 0; kind < kSlotBytes.size(); ++kind) {
    auto next = firstSlot(kind);
    for (uint32_t runs = 0; runs < kRunsSweptAfterCrash && kindOf(next) == kind; ++runs)
      (void)co_await punchNextFree(next, kind + 1);
  }
}

Task<bool> Tidier::scrubIndex(bool fromStart) {
  if (parts_.health.failed()) co_return false;
  if (fromStart) scrubbedFreeTo_.reset();
  if (!scrubbedFreeTo_) {
    bool hasMore = co_await parts_.kv.verifyMore(fromStart);
    if (hasMore) co_return true;
    co_await parts_.kv.verifyIdentity();
    scrubbedFreeTo_ = 0;
  }
  if (!isSweepDue()) co_return false;
  co_return co_await punchNextFree(*scrubbedFreeTo_, kSlotBytes.size());
}

void Tidier::endScrub() {
  if (isSweepDue()) --parts_.index.space.sweepsDue;
}

bool Tidier::isWorthRewriting(const BlockRecord& record) {
  const auto& slots = record.layout.slots;
  if (slots.empty() || record.doubtful || !record.committed) return false;
  bool pinsFreedSpace = parts_.env.disk.freesWholeExtentsOnly() &&
                        kindOf(slots.begin()->first) != 0 &&
                        parts_.pool.isInThinSegment(slots.begin()->first);
  return (slots.size() > 1 || pinsFreedSpace) && parts_.segments.punches() &&
         sharedPart(parts_.index, record).slots.empty() &&
         parts_.room.canSpare(record.layout.units().count() * kUnitBytes);
}

Task<void> Tidier::tidy(BlockId block) {
  co_await parts_.index.prefetchForUpdate(block);
  if (parts_.health.failed()) co_return;
  if (isSweepDue()) co_await sweep(block);
  if (!isWorthRewriting(parts_.index.peek(block).orDefault(BlockRecord()))) co_return;
  auto err = co_await rewrite(block);
  if (err == Errno::NO_SPACE) parts_.room.noteRefusal();
}

Task<Errno> Tidier::rewrite(BlockId block) {
  while (locks_.isLocked(block)) co_await locks_.nextUnlock();
  auto lock = locks_.lock(block);
  auto found = co_await parts_.index.fetchForUpdate(block, ~UnitSet());
  auto old = parts_.index.find(block).orDefault(BlockRecord());
  auto placed = old.layout.units(), filled = placed & found.sums.where(occupiesDisk);
  if (filled.none() || !isWorthRewriting(old)) co_return Errno::OK;
  auto sums = found.sums.get(filled);
  UnitBuffer buffer(filled);
  auto bad = co_await reader_.readUnits(old.layout, filled, sums, buffer);
  if (!bad.ok() || bad->any()) co_return Errno::CORRUPT;  // its repair writes it anew
  NewUnits units;
  auto sum = sums.begin();
  for (auto unit : unitsIn(filled)) units.add(unit, buffer.at(unit), *sum++);

  Intent intent;
  intent.block = block;
  intent.record = old;
  intent.record.shared = false;
  intent.record.layout = {};
  UnitAllocator::Claim claim(parts_.allocator, block);
  intent.record.layout = parts_.allocator.assign(claim, intent.record, placed);
  auto err = co_await units.write(parts_.segments, intent.record.layout);
  if (err == Errno::CORRUPT) co_return err;  // an unusable file, which the next scrub avoids
  // First, so that a crash has nothing to undo.
  if (err == Errno::OK) err = co_await parts_.segments.sync();
  if (err != Errno::OK) co_return parts_.health.check(err, "rewriting a block");
  co_return co_await journal_.append(kj::mv(intent), kj::mv(found.sums), claim, LoggedUnits());
}

}  // namespace dfs::block
