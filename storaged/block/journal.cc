#include "storaged/block/journal.h"

namespace dfs::block {

void Journal::start(uint64_t sequence) {
  sequence_ = synced_ = sequence;
  tasks_.add(parts_.health.broken().catch_([this](kj::Exception&&) { stop(); }));
}

bool Journal::admits(uint64_t unitBytes) {
  if (unitBytes > 0 && !hasRoom(unitBytes)) parts_.checkpoint.now();
  if (parts_.backlog() >= 1) parts_.checkpoint.now();
  return !paused_ && parts_.backlog() < 2 &&
         (unitBytes == 0 || hasRoom(unitBytes + parts_.writeBack.dueBytes()));
}

Task<Errno> Journal::append(Intent intent, BlockSums before, UnitAllocator::Claim& claim,
                            kj::Maybe<LoggedUnits> copies) {
  auto unitBytes = loggedBytes(intent.units);
  kj::Own<FifoLock::Hold> turn;
  if (unitBytes > 0 && !(overwrites_.idle() && admits(unitBytes)))
    turn = co_await overwrites_.alone();
  while (!stopped_ && !admits(unitBytes)) co_await resumed_.next();
  if (stopped_) co_return Errno::IO;

  auto written = log(intent);
  apply(intent, kj::mv(before));
  claim.end(intent.record.layout);
  addCopies(kj::mv(copies));
  turn = nullptr;

  auto err = co_await kj::mv(written);
  if (err != Errno::OK || parts_.health.failed()) co_return Errno::IO;
  if (intent.sequence > parts_.cell->sequence()) parts_.cell->setSequence(intent.sequence);
  co_return Errno::OK;
}

kj::Promise<Errno> Journal::log(Intent& intent) {
  intent.sequence = ++sequence_;
  intent.synced = synced_;
  auto written = parts_.log.append(intent);
  if (parts_.log.bytes() > parts_.log.capacity() / 2) parts_.checkpoint.now();
  return written.then(
      [this](Errno err) { return parts_.health.check(err, "writing the intent log"); });
}

void Journal::apply(Intent& intent, BlockSums before) {
  auto blocksBefore = parts_.index.blockCount();
  auto dropped = parts_.index.apply(intent, kj::mv(before));
  bool replaces = parts_.index.blockCount() == blocksBefore || unsynced_.contains(intent.block);
  if (intent.kind == Intent::Kind::PUT && replaces) updated_[intent.block] = intent.sequence;
  parts_.writeBack.add(kj::mv(intent.units));
  unsynced_[intent.block] = intent.sequence;
  if (dropped.slots.empty()) return;
  parts_.allocator.drop(intent.block, dropped);
  if ((dropped.units() & ~intent.record.layout.units()).none()) return;  // they have only moved
  if (intent.kind == Intent::Kind::PUT) parts_.checkpoint.soon();
  if (parts_.room.isShort()) parts_.checkpoint.now();
}

void Journal::addCopies(kj::Maybe<LoggedUnits> copies) {
  KJ_IF_MAYBE(units, copies) copies_.merge(*units);
  needsSegments_ = needsSegments_ || copies == nullptr || copies_.size() > kCopiedUnitsMax;
  if (needsSegments_) copies_.clear();
}

void Journal::commit(BlockId block, BlockVersion at) {
  // During a pause the index is about to be committed with the mark.
  if (stopped_ || !parts_.index.markCommitted(block, at) || paused_) return;
  Intent intent;
  intent.kind = Intent::Kind::COMMIT;
  intent.block = block;
  intent.record.at = at;
  // Without it the block counts as uncommitted after a crash, which costs a comparison.
  logUnawaited(kj::mv(intent));
}

void Journal::logUnawaited(Intent intent) {
  tasks_.add(log(intent).ignoreResult());  // a failure also fails the log's next sync
}

void Journal::logSyncRecords(const LastIntents& blocks) {
  for (const auto& [block, sequence] : blocks) {
    Intent intent;
    intent.kind = Intent::Kind::SYNC;
    intent.block = block;
    intent.covered = sequence;
    logUnawaited(kj::mv(intent));
  }
}

kj::Promise<Errno> Journal::sync() {
  if (parts_.health.failed()) return Errno::IO;
  if (synced_ == sequence_) return Errno::OK;
  return syncs_.next();
}

Task<Errno> Journal::syncOnce() {
  if (parts_.health.failed()) co_return Errno::IO;
  if (synced_ == sequence_ && !needsSegments_) co_return Errno::OK;
  Intent copy;
  copy.kind = Intent::Kind::COPY;
  copy.units = std::exchange(copies_, {});
  auto updated = std::exchange(updated_, {});
  auto through = sequence_;
  auto err = Errno::OK;
  if (std::exchange(needsSegments_, false) ||
      (!copy.units.empty() && !hasRoom(loggedBytes(copy.units)))) {
    if (through != synced_) updated[BlockId()] = through;
    err = co_await parts_.segments.sync();
    if (err != Errno::OK) co_return parts_.health.fail(err, "syncing");
    copy.units.clear();
  }
  bool isOvertaken = sequence_ != through;  // by intents whose data this sync does not cover
  if (!copy.units.empty()) logUnawaited(kj::mv(copy));
  logSyncRecords(updated);
  if (!isOvertaken) through = sequence_;
  if (through != synced_) err = co_await parts_.log.sync();
  if (err != Errno::OK) co_return parts_.health.fail(err, "syncing");
  synced_ = through;
  parts_.cell->setSynced({parts_.log.number(), through});
  std::erase_if(unsynced_, [through](const auto& block) { return block.second <= through; });
  co_return Errno::OK;
}

kj::Promise<Errno> Journal::pause() {
  paused_ = true;
  addCopies(nullptr);
  return syncs_.next();
}

void Journal::resume() {
  paused_ = false;
  resumed_.wake();
}

void Journal::stop() {
  stopped_ = true;
  resumed_.wake();
}

}  // namespace dfs::block
