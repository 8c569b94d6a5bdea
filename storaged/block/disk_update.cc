// Updates of blocks: write, erase, accept.
//
// A write goes through these steps; after each, what a crash leaves:
//   new units:     data in place -> nothing names it     | intent in the log -> counts, if its sums are found
//   other units:   intent in the log (synced, if their bytes may be: B2) -> old bytes, doubtful | data in place -> counts
//   too large for its slot: all of it in a larger one -> nothing names it | intent -> counts, if all sums are found; else the old slot does
//   then the index (in memory until a checkpoint)

#include "common/base/checksum.h"
#include "storaged/block/disk_block_store.h"

#include <kj/debug.h>

#include <algorithm>

namespace dfs::block {
namespace {

constexpr uint64_t kRefusedMs = 1'000;  // so long a disk counts as full that has refused a write
constexpr uint32_t kTogetherUnitsMax = 16;

}  // namespace

struct DiskBlockStore::Edit {
  // A write, as the units that it changes.
  BlockRecord record;  // after it
  uint32_t lengthBefore = 0;
  bool creates = false;
  bool overwrites = false;        // touches units that have bytes: then the intent goes first
  bool grows = false;             // touches units that have none
  bool clears = false;            // takes away units that have bytes
  kj::Maybe<uint64_t> movedFrom;  // the slot that has become too small
  uint32_t firstUnit = 0;         // of the write itself
  uint32_t count = 0;
  std::vector<uint64_t> sums;      // new, of those; when it moves: of the whole block
  kj::Array<kj::byte> head, tail;  // merged units at the edges; empty: that edge is whole
  kj::Maybe<uint32_t> clearUnit;   // below firstUnit: has bytes at and past clearFrom
  kj::Array<kj::byte> clearBytes;
  uint64_t clearSum = 0;
  uint32_t clearFirst =
      kUnitsPerBlock;  // units from here on that the write does not touch are gone
  uint32_t lostFirst = 0;
  std::vector<uint64_t> lostSums;  // of the units from there on that become lost
};

kj::Promise<Errno> DiskBlockStore::apply(BlockWrite write) {
  return update(kj::mv(write));
}

Task<Outcome<kj::Array<kj::byte>>> DiskBlockStore::oldUnit(uint64_t slot, uint32_t unit,
                                                           uint64_t sum, uint32_t clearFrom) {
  // The bytes of a unit that a write keeps; those from clearFrom on mean nothing and become zeros.
  auto bytes = kj::heapArray<kj::byte>(kUnitBytes);
  uint32_t start = unit * kUnitBytes;
  if (sum == 0 || clearFrom <= start) {
    memset(bytes.begin(), 0, bytes.size());
    co_return kj::mv(bytes);
  }
  auto n = co_await segments_.read(slot, start, bytes);
  if (!n.ok())
    co_return n.err() == Errno::IO ? Errno::CORRUPT : fail(n.err(), "reading before a write");
  if (*n != bytes.size() || checksum(bytes) != sum) co_return Errno::CORRUPT;
  if (clearFrom < start + kUnitBytes)
    memset(bytes.begin() + (clearFrom - start), 0, kUnitBytes - (clearFrom - start));
  co_return kj::mv(bytes);
}

Task<Errno> DiskBlockStore::planEdit(Edit& edit, const BlockWrite& write) {
  auto found = record(write.block);
  KJ_IF_MAYBE(r, found) {
    edit.record = *r;
  } else {
    edit.creates = true;
  }
  uint32_t end = write.offset + static_cast<uint32_t>(write.data.size());
  edit.firstUnit = write.offset / kUnitBytes;
  edit.count = unitsTouched(write.offset, write.data.size());
  auto slot = edit.record.slot;
  auto old = edit.creates ? std::vector<uint64_t>(edit.count, 0)
                          : sums(write.block, edit.firstUnit, edit.count);
  edit.sums.assign(write.sums.begin(), write.sums.end());

  uint32_t lastUnit = edit.firstUnit + edit.count - 1;
  bool partHead = write.offset % kUnitBytes != 0 || end < (edit.firstUnit + 1) * kUnitBytes;
  bool partTail = end % kUnitBytes != 0 && lastUnit != edit.firstUnit;
  // An edge unit of which nothing stays is not read: it may be lost.
  auto keptSum = [&](uint32_t unit, uint64_t sum) -> uint64_t {
    return write.offset <= unit * kUnitBytes && write.clearFrom <= end ? 0 : sum;
  };
  edit.lostFirst = write.lostFirst;
  edit.lostSums.assign(write.lostEnd - write.lostFirst, kLostSum);
  if (partHead) {
    auto unit = co_await oldUnit(slot, edit.firstUnit, keptSum(edit.firstUnit, old.front()),
                                 write.clearFrom);
    if (!unit.ok()) co_return unit.err();
    edit.head = kj::mv(*unit);
    uint32_t at = write.offset % kUnitBytes;
    size_t n = kj::min<size_t>(kUnitBytes - at, write.data.size());
    memcpy(edit.head.begin() + at, write.data.begin(), n);
    edit.sums.front() = checksum(edit.head);
  }
  if (partTail) {
    auto unit = co_await oldUnit(slot, lastUnit, keptSum(lastUnit, old.back()), write.clearFrom);
    if (!unit.ok()) co_return unit.err();
    edit.tail = kj::mv(*unit);
    size_t n = end % kUnitBytes;
    memcpy(edit.tail.begin(), write.data.end() - n, n);
    edit.sums.back() = checksum(edit.tail);
  }
  if (write.punch) std::replace(edit.sums.begin(), edit.sums.end(), zeroUnitSum(), uint64_t{0});

  uint32_t length = edit.lengthBefore = edit.record.length;
  if (write.clearFrom < length) {
    edit.clearFirst = unitsUpTo(write.clearFrom);
    if (edit.clearFirst < unitsUpTo(length)) {
      auto gone = sums(write.block, edit.clearFirst, unitsUpTo(length) - edit.clearFirst);
      for (auto sum : gone) edit.clears = edit.clears || sum != 0;
    }
    uint32_t unit = write.clearFrom / kUnitBytes;
    if (write.clearFrom % kUnitBytes != 0 && unit < edit.firstUnit && edit.lostSums.empty()) {
      auto sum = sums(write.block, unit, 1)[0];
      auto bytes = co_await oldUnit(slot, unit, sum, write.clearFrom);
      if (!bytes.ok()) co_return bytes.err();
      if (sum != 0) {
        edit.clearUnit = unit;
        edit.clearBytes = kj::mv(*bytes);
        edit.clearSum = checksum(edit.clearBytes);
        edit.overwrites = true;
      }
    }
    length = write.clearFrom;
  }
  for (auto sum : old) {
    edit.overwrites = edit.overwrites || sum != 0;
    edit.grows = edit.grows || sum == 0 || sum == kLostSum;
  }
  edit.record.at = write.at;
  edit.record.length = kj::max(length, end);
  edit.record.committed = false;
  edit.record.doubtful = edit.record.doubtful && !edit.creates;
  edit.record.request = write.request;
  co_return Errno::OK;
}

Task<Errno> DiskBlockStore::moveEdit(Edit& edit, const BlockWrite& write) {
  // What stays is copied as it lies, with its sums: bytes that have gone bad are found in the new slot, too.
  auto old = KJ_ASSERT_NONNULL(record(write.block));
  uint32_t stays = kj::min(unitsUpTo(old.length), edit.clearFirst);
  auto all = sums(write.block, 0, stays);
  all.resize(edit.firstUnit + edit.count, 0);
  KJ_IF_MAYBE(unit, edit.clearUnit) {
    all[*unit] = edit.clearSum;
  }
  std::copy(edit.lostSums.begin(), edit.lostSums.end(), all.begin() + edit.lostFirst);
  std::copy(edit.sums.begin(), edit.sums.end(), all.begin() + edit.firstUnit);
  edit.sums = kj::mv(all);
  edit.movedFrom = old.slot;
  edit.record.slot = segments_.take(edit.record.length);
  edit.overwrites = edit.clears = false;
  if (stays == 0) co_return Errno::OK;
  auto bytes = kj::heapArray<kj::byte>(size_t(stays) * kUnitBytes);
  auto n = co_await segments_.read(old.slot, 0, bytes);
  if (!n.ok()) co_return fail(n.err(), "reading a block that moves");
  memset(bytes.begin() + *n, 0, bytes.size() - *n);
  for (uint32_t from = 0, to = 0; from < stays; from = ++to) {  // holes stay holes
    while (to < stays && occupiesDisk(edit.sums[to])) ++to;
    if (to == from) continue;
    auto run = bytes.slice(from * kUnitBytes, to * kUnitBytes);
    auto err = co_await segments_.write(edit.record.slot, from * kUnitBytes, run);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Errno> DiskBlockStore::writeUnits(const Edit& edit, uint32_t offset, Bytes data) {
  auto slot = edit.record.slot;
  if (!edit.overwrites) co_return co_await segments_.write(slot, offset, data);
  // Its intent counts already, and what lay there may be gone in part: there is no way back.
  auto written = ballast_.insist([this, slot, offset, data]() -> kj::Promise<Errno> {
    return segments_.write(slot, offset, data);
  });
  co_return co_await kj::mv(written);
}

Task<Errno> DiskBlockStore::writeEdit(const Edit& edit, const BlockWrite& write) {
  KJ_IF_MAYBE(unit, edit.clearUnit) {
    auto err = co_await writeUnits(edit, *unit * kUnitBytes, edit.clearBytes);
    if (err != Errno::OK) co_return err;
  }
  uint32_t from = edit.firstUnit * kUnitBytes;
  Bytes middle = write.data;
  bool parts = edit.head.size() > 0 || edit.tail.size() > 0;
  if (parts && edit.count > 1 && edit.count <= kTogetherUnitsMax) {
    // Copied, so that it is one write.
    auto all = kj::heapArray<kj::byte>(edit.count * kUnitBytes);
    memcpy(all.begin() + write.offset % kUnitBytes, write.data.begin(), write.data.size());
    if (edit.head.size() > 0) memcpy(all.begin(), edit.head.begin(), kUnitBytes);
    if (edit.tail.size() > 0) memcpy(all.end() - kUnitBytes, edit.tail.begin(), kUnitBytes);
    auto err = co_await writeUnits(edit, from, all);
    co_return err;
  }
  // The whole units in between go from the caller's bytes as they are.
  if (edit.head.size() > 0) {
    auto err = co_await writeUnits(edit, from, edit.head);
    if (err != Errno::OK) co_return err;
    size_t skip = kj::min<size_t>(kUnitBytes - write.offset % kUnitBytes, middle.size());
    middle = middle.slice(skip, middle.size());
    from += kUnitBytes;
  }
  if (edit.tail.size() > 0) {
    size_t n = (write.offset + write.data.size()) % kUnitBytes;
    auto err = co_await writeUnits(edit, (edit.firstUnit + edit.count - 1) * kUnitBytes, edit.tail);
    if (err != Errno::OK) co_return err;
    middle = middle.slice(0, middle.size() - n);
  }
  if (middle.size() > 0) {
    auto err = co_await writeUnits(edit, from, middle);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Intent DiskBlockStore::intentOf(const Edit& edit, BlockId block) {
  Intent intent;
  intent.block = block;
  intent.record = edit.record;
  intent.sums = edit.sums;
  if (edit.movedFrom != nullptr) {
    intent.kind = IntentKind::INSTALL;
    return intent;
  }
  intent.kind = IntentKind::WRITE;
  intent.clearFirst = edit.clearFirst;
  intent.firstUnit = edit.firstUnit;
  KJ_IF_MAYBE(unit, edit.clearUnit) {
    // One range for both: what lies between is cleared.
    intent.firstUnit = *unit;
    intent.sums.insert(intent.sums.begin(), edit.firstUnit - *unit, 0);
    intent.sums.front() = edit.clearSum;
  }
  if (!edit.lostSums.empty()) {
    intent.firstUnit = edit.lostFirst;
    intent.sums.insert(intent.sums.begin(), edit.firstUnit - edit.lostFirst, 0);
    std::copy(edit.lostSums.begin(), edit.lostSums.end(), intent.sums.begin());
  }
  return intent;
}

void DiskBlockStore::putEdit(const Edit& edit, const BlockWrite& write) {
  KJ_IF_MAYBE(slot, edit.movedFrom) {
    eraseSums(write.block, 0);
    putSums(write.block, 0, kj::arrayPtr(edit.sums.data(), edit.sums.size()));
    segments_.free(*slot, edit.lengthBefore);
    put(write.block, edit.record);
    recent_.erase(write.block);
    return;
  }
  if (edit.clearFirst < kUnitsPerBlock) eraseSums(write.block, edit.clearFirst);
  KJ_IF_MAYBE(unit, edit.clearUnit) {
    putSums(write.block, *unit, kj::arrayPtr(&edit.clearSum, 1));
  }
  putSums(write.block, edit.lostFirst, kj::arrayPtr(edit.lostSums.data(), edit.lostSums.size()));
  putSums(write.block, edit.firstUnit, kj::arrayPtr(edit.sums.data(), edit.sums.size()));
  put(write.block, edit.record);
  if (edit.creates) ++blockCount_;
}

Task<Errno> DiskBlockStore::update(BlockWrite write) {
  KJ_REQUIRE(write.data.size() > 0 && write.offset < kBlockBytes &&
             write.data.size() <= kBlockBytes - write.offset &&
             write.sums.size() == unitsTouched(write.offset, write.data.size()));
  while (gateClosed_ || puncher_.isAt(write.block)) {
    auto open = gateClosed_ ? gateOpen() : puncher_.movedOn();
    co_await kj::mv(open);
  }
  if (failed_) co_return Errno::IO;
  Busy busy(*this, write.block);
  bool reserved = reserved_.count(write.block) != 0;
  unreserve(write.block);
  if (!reserved && !roomFor(bytesWanted(write))) co_return Errno::NO_SPACE;

  Edit edit;
  auto err = co_await planEdit(edit, write);
  if (err != Errno::OK) co_return err;
  if (edit.creates) {
    edit.record.slot = segments_.take(edit.record.length);
  } else if (edit.record.length > bytesIn(edit.record.slot)) {
    err = co_await moveEdit(edit, write);
  }
  if (err == Errno::OK && edit.overwrites && edit.grows && shortOfRoom()) {
    // The last moment at which it can be refused.
    err = co_await segments_.allocate(edit.record.slot, edit.firstUnit * kUnitBytes,
                                      edit.count * kUnitBytes);
  }
  if (err == Errno::OK && !edit.overwrites) err = co_await writeEdit(edit, write);
  if (err == Errno::NO_SPACE) {
    refusedUntilMs_ = env_.clock.bootMs() + kRefusedMs;
    // Nothing names what was written of it.
    if (edit.creates || edit.movedFrom != nullptr)
      segments_.free(edit.record.slot, edit.record.length);
    co_return Errno::NO_SPACE;
  }
  if (err != Errno::OK) co_return fail(err, "writing a block");

  auto units = unitsToLog(edit, write);
  bool logsUnits = !units.empty();
  auto sequence = co_await appendIntent(intentOf(edit, write.block), kj::mv(units));
  if (!sequence.ok()) co_return sequence.err();
  if ((edit.overwrites || edit.clears) && mayHoldSynced(write.block)) {
    // Or, of clearing: later bytes go where the synced index still expects the old ones.
    err = co_await log_.sync();
    if (err != Errno::OK) co_return fail(err, "syncing the intent log");
    logSynced_ = kj::max(logSynced_, *sequence);
  }
  if (edit.overwrites) {
    err = co_await writeEdit(edit, write);
    if (err != Errno::OK) co_return fail(err, "overwriting a block");
  }
  putEdit(edit, write);
  if (edit.clears || write.punch) puncher_.noteCleared(write.block);
  if (!logsUnits) addUnits(small_, edit, write);
  applied(*sequence, write.block, edit.creates || edit.movedFrom != nullptr);
  bool isAllSynced = logsUnits && small_.empty() && syncs_.idle() && appliedThrough() >= *sequence;
  if (isAllSynced) markSynced(*sequence);
  co_return Errno::OK;
}

SmallWrites::Units DiskBlockStore::unitsToLog(const Edit& edit, const BlockWrite& write) {
  // Only where the intent is synced anyway, and nothing else waits for a sync.
  bool savesSync = write.syncFollows && edit.overwrites && mayHoldSynced(write.block) &&
                   small_.empty() && segments_.namesSynced() && logHasRoom();
  if (!savesSync) return {};
  SmallWrites units;
  addUnits(units, edit, write);
  return units.take().orDefault({});
}

void DiskBlockStore::addUnits(SmallWrites& to, const Edit& edit, const BlockWrite& write) {
  if (edit.movedFrom != nullptr || write.punch || edit.count > SmallWrites::kUnitsMax)
    return to.addMuch();
  KJ_IF_MAYBE(unit, edit.clearUnit) to.add(write.block, *unit, edit.clearSum, edit.clearBytes);
  for (uint32_t i = 0; i < edit.count; ++i) {
    Bytes unit;
    if (i == 0 && edit.head.size() > 0) {
      unit = edit.head;
    } else if (i + 1 == edit.count && edit.tail.size() > 0) {
      unit = edit.tail;
    } else {
      size_t from = size_t(edit.firstUnit + i) * kUnitBytes - write.offset;
      unit = write.data.slice(from, from + kUnitBytes);
    }
    to.add(write.block, edit.firstUnit + i, edit.sums[i], unit);
  }
}

Task<Outcome<uint64_t>> DiskBlockStore::appendIntent(Intent intent, SmallWrites::Units bytes) {
  // Numbered and queued without a wait in between, so that the log is in order.
  uint64_t sequence = ++sequence_;
  intent.sequence = sequence;
  intent.dataSynced = dataSynced_;
  intent.logSynced = logSynced_;
  intent.settled = synced_;
  underWay_.insert(sequence);
  auto err = co_await log_.append(encode(intent, log_.number()) + bytesRecords(kj::mv(bytes)));
  if (err != Errno::OK) co_return fail(err, "writing the intent log");
  if (log_.bytes() > logBytes_ / 2) wantCheckpoint();
  co_return sequence;
}

void DiskBlockStore::applied(uint64_t sequence, BlockId block, bool created) {
  underWay_.erase(sequence);
  lastApplied_ = kj::max(lastApplied_, sequence);
  auto& recent = recent_[block];
  recent.lastAt = kj::max(recent.lastAt, sequence);
  if (created) recent.createdAt = sequence;
  cell_->setSequence(appliedThrough());
}

bool DiskBlockStore::mayHoldSynced(BlockId block) {
  // A block that was made after the last sync began has no byte that anybody was promised.
  auto found = recent_.find(block);
  return found == recent_.end() || found->second.createdAt == 0 ||
         found->second.createdAt <= syncStartedThrough_;
}

kj::Promise<Errno> DiskBlockStore::erase(BlockId block) {
  return eraseNow(block);
}

Task<Errno> DiskBlockStore::eraseNow(BlockId block) {
  while (gateClosed_) {
    auto open = gateOpen();
    co_await kj::mv(open);
  }
  if (failed_) co_return Errno::IO;
  unreserve(block);
  auto found = record(block);
  if (found == nullptr) co_return Errno::OK;
  Busy busy(*this, block);
  auto old = KJ_ASSERT_NONNULL(found);
  Intent intent;
  intent.kind = IntentKind::ERASE;
  intent.block = block;
  intent.record = old;
  auto sequence = co_await appendIntent(kj::mv(intent));
  if (!sequence.ok()) co_return sequence.err();
  auto stored = storedBytes(block);
  eraseSums(block, 0);
  index_->erase(kRecordTable, bytesOf(recordKey(block)));
  changedSinceCheckpoint_ = true;
  uncertain_.erase(block);
  --blockCount_;
  applied(*sequence, block, false);
  segments_.free(old.slot, stored);
  if (shortOfRoom()) wantCheckpoint();
  co_return Errno::OK;
}

kj::Promise<void> DiskBlockStore::accept(BlockId block) {
  if (failed_) return kj::READY_NOW;
  auto work = kj::Promise<void>(acceptNow(block)).fork();
  tasks_.add(work.addBranch());
  return work.addBranch();
}

Task<void> DiskBlockStore::acceptNow(BlockId block) {
  while (gateClosed_) {
    auto open = gateOpen();
    co_await kj::mv(open);
  }
  Busy busy(*this, block);
  auto found = record(block);
  if (found == nullptr || failed_) co_return;
  auto r = KJ_ASSERT_NONNULL(found);
  if (!r.doubtful) co_return;
  Intent intent;
  intent.kind = IntentKind::ACCEPT;
  intent.sums = sums(block, 0, unitsUpTo(r.length));
  auto unit = kj::heapArray<kj::byte>(kUnitBytes);
  for (uint32_t i = 0; i < intent.sums.size(); ++i) {
    // What was whole keeps its sum: bytes that have gone bad since do not become right.
    if (intent.sums[i] != kTornSum) continue;
    auto n = co_await segments_.read(r.slot, i * kUnitBytes, unit);
    if (!n.ok()) {
      fail(n.err(), "reading a doubtful block");
      co_return;
    }
    memset(unit.begin() + *n, 0, kUnitBytes - *n);
    intent.sums[i] = checksum(unit);
  }
  auto now = record(block);
  if (now == nullptr) co_return;
  r = KJ_ASSERT_NONNULL(now);
  r.doubtful = false;
  auto newSums = intent.sums;
  intent.block = block;
  intent.record = r;
  auto sequence = co_await appendIntent(kj::mv(intent));
  if (!sequence.ok()) co_return;
  putSums(block, 0, kj::arrayPtr(newSums.data(), newSums.size()));
  put(block, r);
  small_.addMuch();
  applied(*sequence, block, false);
}

}  // namespace dfs::block
