#include "storaged/block/block_updater.h"

namespace dfs::block {

namespace {

UnitSet sumsNeededBy(const BlockWrite& write) {
  if (write.base.value != 0) return ~UnitSet();
  auto units = unitsTouchedBy({write.offset, static_cast<uint32_t>(write.data.size())}) |
               unitsTouchedBy(write.hole) | unitsTouchedBy(write.allocate);
  for (auto span : write.spans) units |= unitsTouchedBy(span);
  if (write.clearFrom < kBlockBytes) units.set(write.clearFrom / kUnitBytes);
  return units;
}

}  // namespace

struct BlockUpdater::Update {
  Update(StoreParts& parts, const BlockWrite& asked)
      : write(asked),
        source(isCopy() ? write.base : write.block),
        record(parts.index.find(source).orDefault(BlockRecord())),
        edit(write, record.length),
        claim(parts.allocator, write.block) {
    record.length = edit.length();
    if (isCopy()) {
      record.layout = record.layout.only(~edit.cleared());
      record.shared = !record.layout.slots.empty();
    }
    for (auto& [slot, here] : record.layout.slots) {
      if (!record.shared && bytesIn(slot) < record.length) outgrown |= here;
    }
  }
  bool isCopy() const { return write.base.value != 0; }
  UnitSet kept() const { return record.layout.units() & ~edit.cleared() & ~edit.lost(); }

  const BlockWrite& write;
  const BlockId source;  // of the old contents
  BlockRecord record;    // with the old layout and the new length
  BlockSums sums;        // the old ones, once apply() has read them
  BlockEdit edit;
  UnitAllocator::Claim claim;
  UnitSet outgrown;  // in a slot that has become too small: they move
  NewUnits units;
  UnitSet preallocated;
  Layout direct, logged;  // the places of these two
  bool relocates = false;
};

uint64_t BlockUpdater::bytesWanted(const Update& update) {
  if (update.edit.onlyShrinks()) return 0;
  auto units = update.edit.touched() | (update.edit.partial() & update.kept());
  if (!update.isCopy()) units &= ~parts_.allocator.exclusive(update.record);
  units |= update.outgrown | (unitsTouchedBy(update.write.allocate) & ~update.kept());
  return (units.count() + update.isCopy()) * kUnitBytes;  // a copy needs room in the index
}

Task<Errno> BlockUpdater::reserve(BlockWrite write) {
  co_await parts_.index.prefetchForUpdate(write.base.value != 0 ? write.base : write.block);
  if (parts_.health.failed()) co_return Errno::IO;
  auto bytes = bytesWanted(Update(parts_, write));
  co_return parts_.room.reserve(write.block, bytes) ? Errno::OK : Errno::NO_SPACE;
}

Task<Errno> BlockUpdater::apply(BlockWrite write) {
  while (locks_.isLocked(write.block) || locks_.isLocked(write.base)) co_await locks_.nextUnlock();
  auto lock = locks_.lock(write.block);
  std::optional<decltype(lock)> baseLock;
  if (write.base.value != 0) baseLock.emplace(locks_.lock(write.base));
  auto source = co_await parts_.index.fetchForUpdate(baseLock ? write.base : write.block,
                                                     sumsNeededBy(write));
  if (parts_.health.failed()) co_return Errno::IO;
  Update update(parts_, write);
  update.sums = kj::mv(source.sums);
  KJ_REQUIRE(!isCold(update.source, update.record) || sumsNeededBy(write).none());
  if (!parts_.room.unreserve(write.block) && !parts_.room.fits(bytesWanted(update)))
    co_return Errno::NO_SPACE;
  if (update.isCopy()) {
    KJ_REQUIRE(write.base.chain() == write.block.chain() &&
               parts_.index.peek(write.block) == nullptr);
    if (update.record.at.version == 0 || update.record.doubtful) co_return Errno::NO_BLOCK;
    if ((update.sums.where(isUnknown) & update.kept()).any()) co_return Errno::CORRUPT;
    if (update.record.shared) parts_.index.markShared(write.base);
  }

  auto err = co_await buildUnits(update);
  if (err == Errno::OK && update.outgrown.any()) err = co_await carryOver(update);
  if (err == Errno::OK) err = co_await store(update, true);
  if (err == Errno::NO_SPACE && update.relocates) err = co_await store(update, false);
  if (err != Errno::OK) co_return err;

  kj::Maybe<LoggedUnits> copies;
  if (update.preallocated.none() && update.direct.units().count() <= Journal::kCopiedUnitsMax)
    copies = update.units.logged(update.direct);
  auto intent = intentOf(update);
  co_return co_await journal_.append(kj::mv(intent), kj::mv(update.sums), update.claim,
                                     kj::mv(copies));
}

Task<Errno> BlockUpdater::buildUnits(Update& update) {
  auto& edit = update.edit;
  auto partial = unitsIn(edit.partial());
  auto sums = update.sums.get(edit.partial());
  for (size_t i = 0; i < partial.size(); ++i) {
    auto unit = partial[i];
    if (sums[i] == 0 && !edit.touched()[unit]) continue;
    UnitBuffer old(UnitRun{unit, unit + 1});
    memset(old.bytes.begin(), 0, kUnitBytes);
    if (sums[i] != 0 && edit.keepsBytesOf(unit)) {
      std::vector sum{sums[i]};
      auto bad = co_await reader_.readUnits(update.record.layout, unitRange(unit, unit + 1),
                                            kj::mv(sum), old);
      if (!bad.ok()) co_return bad.err();
      if (bad->any()) co_return Errno::CORRUPT;
    }
    edit.merge(unit, kj::mv(old.bytes));
  }
  update.units = edit.finish();
  if (update.write.allocate.bytes == 0) co_return Errno::OK;
  auto holes = unitsTouchedBy(update.write.allocate) & ~update.kept() & ~update.units.set();
  auto lost = update.sums.where(isLost) & ~edit.cleared();
  update.preallocated = holes & ~lost & ~edit.lost();
  co_return Errno::OK;
}

Task<Errno> BlockUpdater::carryOver(Update& update) {
  // Bad units stay where they are until the block is repaired.
  auto moving = update.outgrown & update.kept() & ~update.units.set();
  if (moving.none()) co_return Errno::OK;
  auto source = co_await parts_.index.fetch(update.source, moving);
  auto sums = source.sums.get(moving);
  UnitBuffer buffer(moving);
  auto bad = co_await reader_.readUnits(update.record.layout, moving, sums, buffer);
  if (!bad.ok()) co_return bad.err();
  auto sum = sums.begin();
  for (auto unit : unitsIn(moving)) {
    if (*sum == 0) {
      update.preallocated.set(unit);
    } else if (!bad->test(unit)) {
      update.units.add(unit, buffer.at(unit), *sum);
    }
    ++sum;
  }
  update.units.keep(kj::mv(buffer.bytes));
  co_return Errno::OK;
}

UnitSet BlockUpdater::worthRelocating(const UnitSet& overwritten) {
  // Through the log they would be written twice.
  if (!parts_.segments.punches()) return {};
  UnitSet units;
  for (auto run : runsOf(overwritten)) {
    if (run.span().bytes >= kLargeBytes) units |= unitRange(run.first, run.end);
  }
  return units.any() && parts_.room.canSpare(units.count() * kUnitBytes) ? units : UnitSet();
}

Task<Errno> BlockUpdater::store(Update& update, bool mayRelocate) {
  // An overwrite goes through the log, and would learn too late that its file is unusable.
  for (const auto& entry : update.record.layout.slots) {
    if (!parts_.segments.isOpen(entry.first)) co_await parts_.segments.tryToOpen(entry.first);
  }
  auto err = Errno::CORRUPT;
  for (uint32_t i = 0; i < kPlacementsMax && err == Errno::CORRUPT; ++i)
    err = co_await placeAndWrite(update, mayRelocate);
  if (err == Errno::NO_SPACE) parts_.room.noteRefusal();
  co_return parts_.health.check(err, "writing a block");
}

Task<Errno> BlockUpdater::placeAndWrite(Update& update, bool mayRelocate) {
  auto& allocator = parts_.allocator;
  auto& record = update.record;
  while (allocator.isPunching(record.layout)) co_await allocator.punched();
  const auto& units = update.units.set();
  auto own = update.isCopy() ? UnitSet() : units & allocator.exclusive(record) & ~update.outgrown;
  auto filled = record.preallocated ? own & update.sums.where(occupiesDisk) : own;
  auto reused = allocator.reusable(record).only(units);
  update.claim.add(reused);
  update.logged = record.layout.only(filled);
  update.logged.add(reused);
  auto relocated = mayRelocate ? worthRelocating(update.logged.units()) : UnitSet();
  update.relocates = relocated.any();
  if (update.relocates) update.logged = update.logged.only(~relocated);

  update.direct = record.layout.only(own & ~filled);
  auto placed = update.logged.units() | update.direct.units();
  update.direct.add(
      allocator.assign(update.claim, record, (units & ~placed) | update.preallocated));
  if (update.direct.slots.empty()) co_return Errno::OK;
  co_return co_await update.units.write(parts_.segments, update.direct);
}

Intent BlockUpdater::intentOf(Update& update) {
  auto& units = update.units;
  Intent intent;
  intent.block = update.write.block;
  auto& record = intent.record = update.record;
  record.at = update.write.at;
  record.committed = false;
  record.request = update.write.request;
  if (!update.write.label.empty()) record.label = update.write.label;
  record.preallocated = record.preallocated || update.preallocated.any();
  record.layout = record.layout.only(update.kept() & ~units.set() & ~update.preallocated);
  record.layout.add(update.direct);
  record.layout.add(update.logged);

  intent.cleared = update.edit.cleared();
  intent.changed = units.set() | update.edit.lost();
  if (update.isCopy()) {
    if (record.shared) intent.sources = {update.source};
    intent.changed |= unitRange(0, unitsUpTo(record.length)) & ~intent.cleared;
    intent.sums = update.sums.get(intent.changed);
  }
  intent.sums.resize(intent.changed.count());
  auto sum = intent.sums.begin();
  for (auto unit : unitsIn(intent.changed)) {
    if (update.edit.lost()[unit]) *sum = kLostSum;
    if (units.set()[unit]) *sum = units.sumOf(unit);
    ++sum;
  }
  intent.written = update.direct.units() & units.set();
  intent.units = units.logged(update.logged);
  return intent;
}

Task<Errno> BlockUpdater::erase(BlockId block) {
  while (locks_.isLocked(block)) co_await locks_.nextUnlock();
  auto lock = locks_.lock(block);
  co_await parts_.index.prefetchForUpdate(block);
  if (parts_.health.failed()) co_return Errno::IO;
  parts_.room.unreserve(block);
  if (parts_.index.peek(block) == nullptr) co_return Errno::OK;
  UnitAllocator::Claim none(parts_.allocator, block);
  Intent intent;
  intent.kind = Intent::Kind::ERASE;
  intent.block = block;
  co_return co_await journal_.append(kj::mv(intent), {}, none, LoggedUnits());
}

}  // namespace dfs::block
