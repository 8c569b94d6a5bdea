#include "storaged/block/recovery.h"

#include "storaged/block/legacy/legacy_replay.h"
#include "storaged/block/rollbacks.h"

#include <kj/vector.h>

#include <algorithm>
#include <deque>

namespace dfs::block {
namespace {

constexpr size_t kLastWrittenMax = 32;

RecordOrder orderOfIntent(Bytes body) {
  Decoder from(body);
  auto sequence = from.get<uint64_t>();
  return {sequence - 1, sequence, from.get<uint64_t>()};
}

class Recovery {
 public:
  Recovery(StoreParts& parts, BlockReader& reader)
      : parts_(parts), reader_(reader), disk_(parts.env.disk) {}

  Task<Recovered> run() {
    co_await loadIndex();
    co_await loadDeferredUnits();
    co_await loadLogs();
    if (!isLegacy()) loadDueUnits();
    if (isIndexOutdated()) {
      co_await noteLostUpdates("the block index is older than the intent log");
    } else if (!isLegacy()) {
      co_await replay();
    } else if (!isNewTree()) {
      meta_.sequence = co_await replayLegacyLogs(parts_, logs_, meta_.sequence);
    }
    logs_.clear();
    dueLogs_.clear();
    auto& cell = *parts_.cell;
    if (!isRemembered(cell, meta_.sequence) || !rolledBack_.empty() || hasLostUpdates_)
      cell.reset(parts_.env.random.next() | 1);
    auto& space = parts_.index.space;
    bool wasClosed = std::exchange(space.isClosed, false) && !hasLostUpdates_;
    auto wasUsed = [](uint64_t end) { return end != firstSlot(kindOf(end)); };
    const auto& ends = parts_.pool.ends();
    if (!wasClosed && (parts_.index.hasTree() || std::any_of(ends.begin(), ends.end(), wasUsed)))
      space.sweepsDue = SpaceState::kSweeps;
    for (auto slot : parts_.index.takeAbandonedSlots()) space.unsettled[slot] = BlockId();
    auto unsettled = space.unsettled;
    co_await checkpoint();
    parts_.allocator.settleLater(unsettled);
    cell.setSequence(meta_.sequence);
    cell.setSynced({meta_.log, meta_.sequence});
    // What was written there without an intent.
    for (auto unused : parts_.pool.ends()) co_await parts_.segments.punchFrom(unused);
    parts_.reloading.endStart();
    auto lastWritten = rolledBack_;
    lastWritten.insert(lastBlocks_.begin(), lastBlocks_.end());
    co_return Recovered{meta_.sequence, wasClosed, kj::mv(lastWritten)};
  }

 private:
  // This also holds for a new index, which has no salt for its logs before the checkpoint.
  bool isLegacy() const { return meta_.format <= kSingleSlotFormat; }
  bool isNewTree() const { return parts_.health.condition().isNew && parts_.index.hasTree(); }
  Task<void> loadIndex();
  Task<void> loadDeferredUnits();
  Task<void> loadLogs();
  void loadDueUnits();
  Task<void> replay();
  Task<void> replayRecords(const std::vector<Bytes>& bodies);
  bool remembersSyncs() { return parts_.cell->since() != 0 && parts_.cell->synced().log != 0; }
  bool hasLostSyncedTail(uint64_t lastInLog);
  bool isIndexOutdated() const;
  Task<void> noteLostUpdates(const char* cause);
  Task<void> retakeSlots(const Intent& intent, bool counts);
  Task<void> redo(Intent& intent);
  Task<bool> hasItsData(const Intent& intent);
  void addUnits(Intent& intent);
  Task<void> checkpoint();

  StoreParts& parts_;
  BlockReader& reader_;
  Disk& disk_;
  Meta meta_;
  std::set<uint64_t> numbers_;          // of all logs
  kj::Vector<LogFile> dueLogs_, logs_;  // before and from Meta::log
  std::set<uint64_t> unreadable_;       // logs with bad sectors
  std::set<BlockId> rolledBack_;
  std::deque<BlockId> lastBlocks_;  // of the last intents
  bool hasLostUpdates_ = false;
};

Task<void> Recovery::loadIndex() {
  for (const auto* name : {"segments", "sums", "intents", "index"}) {
    auto made = co_await disk_.makeDirectory(name);
    KJ_REQUIRE(made == Errno::OK, "the store's directories cannot be made", name, nameOf(made));
  }
  auto index = co_await disk_.list("index");
  KJ_REQUIRE(index.err() != Errno::NO_ENT,
             "the store's directory `index` is a link that leads nowhere: mount that disk");
  auto synced = co_await disk_.syncDirectory("");
  KJ_REQUIRE(synced == Errno::OK, "the data directory cannot be synced", nameOf(synced));
  auto mark = co_await disk_.open(kLostUpdatesFile, OpenMode::MUST_EXIST);
  if (mark.err() != Errno::NO_ENT) parts_.health.noteLostUpdates();
  auto segments = co_await disk_.list("segments");
  bool isEmpty = segments.ok() && segments->size() == 0;
  co_await parts_.kv.open(isEmpty);
  auto stored = parts_.index.load();
  KJ_IF_MAYBE(meta, stored) {
    meta_ = kj::mv(*meta);
    co_return;
  }
  parts_.health.noteNew();
  parts_.index.space.isClosed = true;  // No segment exists that a sweep could punch.
  KJ_REQUIRE(isEmpty,
             "the block index is empty, but there are blocks: the file index/data.mdb was lost or "
             "cut. This store is left as it is. Its data is on the other members of its chains: "
             "move the data directory away and start the daemon on an empty one");
}

Task<void> Recovery::loadDeferredUnits() {
  auto err = co_await parts_.segments.loadDeferred();
  // An older release has run since. It does not know them, and may have reused their places.
  if (err == Errno::OK && !parts_.index.logHasSyncRecords())
    err = co_await parts_.segments.discardDeferred();
  KJ_REQUIRE(err == Errno::OK,
             "the store's directory `deferred` is damaged: repair the file system", nameOf(err));
}

Task<void> Recovery::loadLogs() {
  auto names = co_await disk_.list("intents");
  KJ_REQUIRE(names.ok(), "the intent logs cannot be listed", nameOf(names.err()));
  for (auto& name : *names) numbers_.insert(strtoull(name.cStr(), nullptr, 10));
  for (auto number : numbers_) {
    if (number < (isLegacy() ? meta_.log : meta_.redoLog)) continue;
    auto name = IntentLog::nameOf(number);
    auto file = co_await disk_.open(name, OpenMode::MUST_EXIST);
    KJ_REQUIRE(file.ok(), "an intent log cannot be opened", name, nameOf(file.err()));
    auto bytes = kj::heapArray<kj::byte>((*file)->size());
    bool isWhole = co_await readLog(**file, bytes);
    if (!isWhole) {
      unreadable_.insert(number);
      parts_.health.survived(std::string(name.cStr()) + " has unreadable sectors, and is replaced");
    }
    auto key = isLegacy() ? legacyLogKey(number) : logKey(meta_.salt, number);
    (number < meta_.log ? dueLogs_ : logs_).add(LogFile{number, key, kj::mv(bytes)});
  }
}

void Recovery::addUnits(Intent& intent) {
  // A copy is of the first bytes that its place got, however late it was logged.
  if (intent.kind == Intent::Kind::COPY) {
    parts_.writeBack.addOlder(kj::mv(intent.units));
  } else {
    parts_.writeBack.add(kj::mv(intent.units));
  }
}

void Recovery::loadDueUnits() {
  // If these logs are damaged, some units fail their sums and are repaired like any others.
  for (auto& file : dueLogs_) {
    for (auto body : leadingRecords(file)) {
      auto intent = decodeIntent(body);
      if (intent.sequence <= meta_.sequence && !meta_.rejected.contains(intent.sequence))
        addUnits(intent);
    }
  }
}

bool Recovery::hasLostSyncedTail(uint64_t lastInLog) {
  // What the machine remembers of another log is of a later start: this disk is a restored copy, which C11 deals with.
  auto synced = parts_.cell->synced();
  return synced.sequence > lastInLog && (synced.log == meta_.log || numbers_.contains(synced.log));
}

bool Recovery::isIndexOutdated() const {
  // A log is retired only after an index that names a later one is durable. A crash of a start can leave the highest one missing.
  // The first start of an older release made a log before any index.
  if (parts_.health.condition().isNew) return false;
  return !numbers_.contains(meta_.log) && numbers_.upper_bound(meta_.log) != numbers_.end();
}

Task<void> Recovery::noteLostUpdates(const char* cause) {
  auto mark = co_await disk_.open(kLostUpdatesFile, OpenMode::CREATE);
  auto err = mark.err();
  if (mark.ok()) err = co_await disk_.syncDirectory("");
  KJ_REQUIRE(err == Errno::OK, "the store has lost updates, and cannot record that", cause,
             nameOf(err));
  hasLostUpdates_ = true;
  parts_.health.noteLostUpdates();
  parts_.health.survived(std::string(cause) + ": the store has lost its last updates");
}

Task<void> Recovery::retakeSlots(const Intent& intent, bool counts) {
  // An unsettled slot may have been freed, and taken by another block.
  auto& unsettled = parts_.index.space.unsettled;
  for (const auto& entry : intent.record.layout.slots) {
    auto taken = co_await parts_.pool.retake(entry.first);
    for (auto slot : taken) {
      if (!counts || slot != entry.first) unsettled[slot] = BlockId();
    }
    if (counts && unsettled.contains(entry.first)) unsettled[entry.first] = intent.block;
  }
}

Task<void> Recovery::redo(Intent& intent) {
  IndexedBlock before;
  auto kept = unitsTouchedBy({0, intent.record.length}) & ~intent.changed & ~intent.cleared;
  if (kept.any() && parts_.index.hasTree()) before = co_await parts_.index.fetch(intent.block, {});
  auto dropped = parts_.index.apply(intent, kj::mv(before.sums));
  for (const auto& entry : dropped.slots) {
    if (parts_.index.hasTree()) parts_.index.space.unsettled[entry.first] = intent.block;
  }
  addUnits(intent);
  for (auto& [slot, units] : intent.record.layout.slots) parts_.segments.markDirty(slot);
  // A power cut may take a new file whose units the log has, too. That is no damage.
  auto written = intent.record.layout.only(intent.written);
  if (parts_.writeBack.find(written).size() == intent.written.count()) co_return;
  for (const auto& entry : written.slots) parts_.segments.expectFileOf(entry.first);
}

Task<void> Recovery::replay() {
  auto records = recordsAfter(meta_.sequence, logs_, orderOfIntent);
  if (records.isDamaged || hasLostSyncedTail(meta_.sequence + records.bodies.size()))
    co_await noteLostUpdates("the intent log was damaged where it had been synced");
  if (!records.bodies.empty()) co_await replayRecords(records.bodies);
  if (!rolledBack_.empty())
    KJ_LOG(WARNING, "writes to blocks were incomplete and are undone", rolledBack_.size());
  if (remembersSyncs() && !hasLostUpdates_) co_return;
  bool mayLackSyncRecords = !parts_.index.logHasSyncRecords() || !unreadable_.empty();
  auto blocks =
      possiblySyncedBlocks({meta_.sequence, rolledBack_, records.strays, mayLackSyncRecords});
  for (auto block : blocks) parts_.index.noteRolledBack(block);
}

Task<void> Recovery::replayRecords(const std::vector<Bytes>& bodies) {
  auto last = orderOfIntent(bodies.back());
  meta_.sequence = last.sequence;
  // What a killed process has written is verified too: its write-back may have failed.
  auto verifiedAbove = last.synced;
  if (isRemembered(*parts_.cell, last.sequence))
    verifiedAbove = kj::max(verifiedAbove, parts_.cell->synced().sequence);
  uint64_t covered = 0;
  for (auto body : bodies) {  // first, for hasItsData()
    auto intent = decodeIntent(body);
    if (intent.kind == Intent::Kind::COPY) addUnits(intent);
    covered = kj::max(covered, intent.covered);
  }
  for (auto body : bodies) {
    auto intent = decodeIntent(body);
    if (intent.kind == Intent::Kind::COPY || intent.kind == Intent::Kind::SYNC) continue;
    bool counts = !rolledBack_.contains(intent.block);
    for (auto source : intent.sources) counts = counts && !rolledBack_.contains(source);
    if (counts && intent.sequence > verifiedAbove) {
      bool isWhole = co_await hasItsData(intent);
      counts = isWhole || intent.sequence <= covered;
      if (counts && !isWhole)
        parts_.health.survived("synced data of block " + std::to_string(intent.block.value) +
                               " is damaged");
    }
    if (parts_.index.hasTree()) co_await retakeSlots(intent, counts);
    parts_.pool.wereUsed(intent.record.layout);
    lastBlocks_.push_back(intent.block);
    if (lastBlocks_.size() > kLastWrittenMax) lastBlocks_.pop_front();
    if (counts) {
      co_await redo(intent);
    } else {
      rolledBack_.insert(intent.block);
      meta_.rejected.insert(intent.sequence);
    }
  }
}

Task<bool> Recovery::hasItsData(const Intent& intent) {
  for (auto& [slot, units] : intent.record.layout.slots) {
    // Lost space passes for zeros. If the file system is full now, the data still counts.
    auto needed = intent.record.preallocated ? units : units & intent.written;
    co_await parts_.segments.allocate(slot, needed);
  }
  if (intent.written.none()) co_return true;
  std::vector<uint64_t> sums;
  auto sum = intent.sums.begin();
  for (auto unit : unitsIn(intent.changed)) {
    if (intent.written[unit]) sums.push_back(*sum);
    ++sum;
  }
  UnitBuffer buffer(intent.written);
  auto bad = co_await reader_.readUnits(intent.record.layout, intent.written, kj::mv(sums), buffer);
  KJ_REQUIRE(bad.ok(), "a block cannot be read", intent.block.value);
  co_return bad->none();
}

Task<void> Recovery::checkpoint() {
  // The index goes first, as in Checkpointer: a second replay would miss the data that write-back has overwritten.
  auto& log = parts_.log;
  meta_.log = kj::max(meta_.log, numbers_.empty() ? 0 : *numbers_.rbegin()) + 1;
  if (isLegacy()) {
    meta_.format = kIntentLogFormat;
    meta_.redoLog = meta_.log;
    meta_.salt = parts_.env.random.next();
  }
  // The first file of checksums is made while there are inodes, as Checkpointer makes the next.
  if (isNewTree()) (void)co_await parts_.segments.allocate(firstSlot(kSumsKind), {});
  auto err = co_await parts_.segments.sync();
  KJ_REQUIRE(err == Errno::OK, "the store cannot be synced");
  if (parts_.index.hasTree()) co_await parts_.ballast.hold();  // it may have to lend
  err = co_await parts_.index.commit(meta_);
  if (err == Errno::NO_SPACE && parts_.index.hasTree()) {
    co_await parts_.ballast.drop();
    err = co_await parts_.kv.retryCommit();
  }
  KJ_REQUIRE(err == Errno::OK,
             "there is no room for the block index: free some space on the disk that has the "
             "store's directory `index`",
             nameOf(err));
  parts_.writeBack.beginCheckpoint();
  while (err == Errno::OK && parts_.writeBack.hasDue()) {
    auto written = parts_.ballast.insist(
        [this]() -> kj::Promise<Errno> { return parts_.writeBack.writeSome(); });
    err = co_await kj::mv(written);
  }
  auto prepared = co_await log.prepare(meta_.log);
  for (auto number : numbers_) {  // oldest first, so that none is redone without the later ones
    if (err == Errno::OK && unreadable_.contains(number))
      err = co_await disk_.remove(IntentLog::nameOf(number));
    if (err == Errno::OK) err = co_await log.retire(number);
  }
  KJ_REQUIRE(err == Errno::OK, "what the intent log holds cannot be written to its place",
             nameOf(err));
  if (prepared == Errno::NO_SPACE) prepared = co_await log.prepare(meta_.log);
  KJ_REQUIRE(prepared == Errno::OK,
             "there is no room for the intent log: free some space on this disk", nameOf(prepared));
  log.use(meta_.salt);
  co_await log.holdSpare();
  co_await parts_.ballast.hold();
}

}  // namespace

Task<Recovered> recover(StoreParts& parts, BlockReader& reader) {
  Recovery recovery(parts, reader);
  co_return co_await recovery.run();
}

}  // namespace dfs::block
