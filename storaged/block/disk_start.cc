// Opening a store: the intents that the index does not hold yet are replayed into it (B4).
//
// Nothing on the disk is changed before all has been read and found trustworthy.

#include "common/base/checksum.h"
#include "storaged/block/disk_block_store.h"

#include <kj/debug.h>

#include <algorithm>

namespace dfs::block {
namespace {

constexpr uint32_t kRecordsAtOnce = 4096;

struct LogFile {
  uint64_t number;
  kj::Array<kj::byte> bytes;
};

bool laterIntentProves(const LogFile& file, size_t from, uint64_t sequence) {
  // Is there an intent behind the damage which knew that `sequence` was on the disk?
  for (size_t at = from; at + kIntentHeadBytes <= file.bytes.size(); at += 8) {
    if (!looksLikeIntent(file.bytes.begin() + at)) continue;
    size_t used = 0;
    auto found = decodeIntent(file.bytes.slice(at, file.bytes.size()), file.number, used);
    KJ_IF_MAYBE(intent, found) {
      if (intent->logSynced >= sequence) return true;
    }
  }
  return false;
}

std::vector<Intent> readIntents(const std::vector<LogFile>& files, uint64_t sequence) {
  // Those that follow `sequence` without a gap. Throws where a gap is damage and no torn tail.
  std::vector<Intent> intents;
  for (size_t f = 0; f < files.size(); ++f) {
    auto& file = files[f];
    size_t at = 0;
    for (;;) {
      size_t used = 0;
      auto found = decodeIntent(file.bytes.slice(at, file.bytes.size()), file.number, used);
      bool next = false;
      KJ_IF_MAYBE(intent, found) {
        bool beside = intent->kind == IntentKind::BYTES || intent->kind == IntentKind::SYNCED;
        if (intent->sequence == sequence + (beside ? 0 : 1)) {
          sequence = intent->sequence;
          intents.push_back(kj::mv(*intent));
          at += used;
          next = true;
        }
      }
      if (!next) break;
    }
    for (size_t later = f; later < files.size(); ++later) {
      bool proved = laterIntentProves(files[later], later == f ? at : 0, sequence + 1);
      if (later > f && !proved) continue;
      KJ_REQUIRE(!proved,
                 "the intent log is damaged where it was synced: this store cannot be trusted and "
                 "is left as it is. Its data is on "
                 "the other members of its chains: move the data directory away and start the "
                 "daemon on an empty one",
                 IntentLog::nameOf(file.number), at);
    }
  }
  return intents;
}

}  // namespace

struct DiskBlockStore::Replay {
  // What the intents make of one block.
  std::vector<const Intent*> intents;

  bool exists = false;
  bool wiped = false;  // the sums of the index no longer mean anything
  BlockRecord record;
  struct Unit {
    std::vector<uint64_t> sums;  // what may lie there, oldest first; 0: nothing
    bool based =
        false;  // the first of them is known to have been there: what was before counts no more
    bool check = false;            // bytes of the last may not have reached the disk
    const Intent* kept = nullptr;  // has those of one of them
    bool restore = false;          // they are to be written again
  };
  std::map<uint32_t, Unit> units;

  void run(kj::Maybe<BlockRecord> base, uint64_t trusted, uint64_t settled) {
    exists = wiped = false;
    record = BlockRecord();
    units.clear();
    KJ_IF_MAYBE(b, base) {
      exists = true;
      record = *b;
    }
    for (auto* intent : intents)
      step(*intent, intent->sequence > trusted, intent->sequence <= settled);
  }

 private:
  void push(uint32_t unit, uint64_t sum, bool check, bool settled) {
    auto& u = units[unit];
    if (!check || settled) {
      u.sums.clear();
      u.based = true;
      u.kept = nullptr;
    }
    u.sums.push_back(sum);
    u.check = check;
  }

  void step(const Intent& intent, bool check, bool settled) {
    if (intent.kind == IntentKind::BYTES) {
      auto found = units.find(intent.firstUnit);
      if (found == units.end()) return;
      auto& u = found->second;
      if (std::find(u.sums.begin(), u.sums.end(), intent.sums[0]) == u.sums.end()) return;
      u.kept = &intent;
      // Whatever this machine remembers: its disk may have been put back to how it was, and then has them in the log alone.
      u.check = true;
      return;
    }
    if (intent.kind == IntentKind::COMMIT) {
      if (exists && record.at == intent.record.at) record.committed = true;
      return;
    }
    if (intent.kind == IntentKind::ERASE) {
      exists = false;
      wiped = true;
      units.clear();
      return;
    }
    if (intent.kind == IntentKind::INSTALL) {
      units.clear();
      wiped = true;
    }
    uint32_t oldUnits = exists ? (record.length + kUnitBytes - 1) / kUnitBytes : 0;
    for (uint32_t unit = intent.clearFirst; unit < oldUnits; ++unit) push(unit, 0, check, settled);
    for (uint32_t i = 0; i < intent.sums.size(); ++i)
      push(intent.firstUnit + i, intent.sums[i], check, settled);
    exists = true;
    record = intent.record;
  }
};

Task<void> DiskBlockStore::start() {
  for (auto name : {"segments", "intents"}) {
    auto made = co_await env_.disk.makeDirectory(name);
    KJ_REQUIRE(made == Errno::OK, "the store's directories cannot be made", name, nameOf(made));
  }
  auto synced = co_await env_.disk.syncDirectory("");
  KJ_REQUIRE(synced == Errno::OK, "the data directory cannot be synced", nameOf(synced));
  Meta meta;
  meta.log = 1;
  auto stored = index_->get(kMetaTable, bytesOf(std::string("meta")));
  KJ_IF_MAYBE(bytes, stored) {
    meta = decodeMeta(*bytes);
  } else {
    auto segments = co_await env_.disk.list("segments");
    KJ_REQUIRE(
        segments.ok() && segments->size() == 0,
        "the block index is empty, but there are blocks: the file index/data.mdb was lost or "
        "cut. This store is left as it is. Its data is on the other members of its chains: "
        "move the data directory away and start the daemon on an empty one");
  }

  std::vector<LogFile> files;
  std::vector<uint64_t> old;
  uint64_t last = meta.log;
  auto names = co_await env_.disk.list("intents");
  KJ_REQUIRE(names.ok(), "the intent logs cannot be listed", nameOf(names.err()));
  for (auto& name : *names) {
    uint64_t number = strtoull(name.cStr(), nullptr, 10);
    last = kj::max(last, number);
    if (number < meta.log) {
      old.push_back(number);
      continue;
    }
    auto opened = co_await env_.disk.open(IntentLog::nameOf(number), OpenMode::MUST_EXIST);
    KJ_REQUIRE(opened.ok(), "an intent log cannot be opened", name, nameOf(opened.err()));
    auto bytes = kj::heapArray<kj::byte>((*opened)->size());
    auto n = co_await (*opened)->read(0, bytes);
    KJ_REQUIRE(n.ok() && *n == bytes.size(), "an intent log cannot be read", name, nameOf(n.err()));
    files.push_back({number, kj::mv(bytes)});
  }
  auto intents = readIntents(files, meta.sequence);
  files.clear();
  sequence_ = intents.empty() ? meta.sequence : intents.back().sequence;

  // What is known to be on the disk, or at least in the page cache of a machine that has not lost its memory.
  uint64_t trusted = meta.sequence, settledThrough = 0;
  for (auto& intent : intents) {
    trusted = kj::max(trusted, intent.dataSynced);
    settledThrough = kj::max(settledThrough, intent.settled);
  }
  bool remembered = cell_->since() != 0 && sequence_ >= cell_->sequence();
  if (remembered) trusted = kj::max(trusted, cell_->sequence());

  std::map<BlockId, Replay> replays;
  for (auto& intent : intents) {
    if (intent.kind != IntentKind::SYNCED) replays[intent.block].intents.push_back(&intent);
  }
  for (auto& [block, replay] : replays) {
    bool doubtful = false;
    for (bool settled = false; !settled;) {
      settled = true;
      auto base = record(block);
      bool hadBase = base != nullptr;
      replay.run(kj::mv(base), trusted, settledThrough);
      if (!replay.exists) break;
      auto unit = kj::heapArray<kj::byte>(kUnitBytes);
      for (auto& [number, u] : replay.units) {
        if (!u.check || u.sums.back() == 0 || u.sums.back() == kLostSum) continue;
        auto n = co_await segments_.read(replay.record.slot, number * kUnitBytes, unit);
        KJ_REQUIRE(n.ok(), "a block cannot be read", block.value, nameOf(n.err()));
        memset(unit.begin() + *n, 0, kUnitBytes - *n);
        auto sum = checksum(unit);
        if (sum == u.sums.back()) continue;
        if (u.kept != nullptr && u.kept->sums[0] == u.sums.back()) {
          u.restore = true;
          continue;
        }
        doubtful = true;
        // Bytes of an earlier state, or none that anybody knows.
        std::vector<uint64_t> earlier(u.sums.begin(), u.sums.end() - 1);
        if (!u.based)
          earlier.insert(earlier.begin(), hadBase && !replay.wiped ? sums(block, number, 1)[0] : 0);
        if (std::find(earlier.begin(), earlier.end(), sum) != earlier.end()) {
          u.sums.back() = sum;
        } else if (u.kept == nullptr && std::count(earlier.begin(), earlier.end(), kLostSum) != 0) {
          u.sums.back() = kLostSum;  // what lies there may be another block's
        } else if (std::find(earlier.begin(), earlier.end(), uint64_t(0)) != earlier.end()) {
          u.sums.back() = 0;
        } else if (u.kept != nullptr) {
          u.sums.back() = u.kept->sums[0];
          u.restore = true;
        } else {
          u.sums.back() = kTornSum;
        }
      }
      // A whole block whose bytes did not all arrive never was: back to what was before.
      auto& list = replay.intents;
      auto torn = std::find_if(list.rbegin(), list.rend(), [&](const Intent* i) {
        return i->kind == IntentKind::INSTALL && i->sequence > trusted;
      });
      if (doubtful && torn != list.rend()) {
        // But not what a sync has kept of that.
        auto kept = std::remove_if(std::prev(torn.base()), list.end(),
                                   [](const Intent* i) { return i->kind != IntentKind::BYTES; });
        list.erase(kept, list.end());
        settled = false;
      }
    }
    if (doubtful && replay.exists) {
      replay.record.doubtful = true;
      replay.record.committed = false;
      replay.record.request = RequestId();  // its repeat must be done, not answered (B4)
      KJ_LOG(WARNING, "a block was being written at the crash: it will be compared", block.value);
    }
  }

  // All is trusted: now it may be written down.
  loadUsage(meta.log);
  auto surveyed = index_->get(kMetaTable, bytesOf(std::string("survey")));
  KJ_IF_MAYBE(bytes, surveyed) {
    auto survey = decodeSurvey(*bytes);
    blockCount_ = survey.blocks;
    segments_.wereUsed(survey.ends);
    uncertain_.insert(survey.uncertain.begin(), survey.uncertain.end());
  }
  for (auto& [block, replay] : replays) {
    if (record(block) != nullptr) --blockCount_;
    if (!replay.exists) {
      eraseSums(block, 0);
      index_->erase(kRecordTable, bytesOf(recordKey(block)));
      uncertain_.erase(block);
      continue;
    }
    ++blockCount_;
    segments_.wasUsed(replay.record.slot);
    if (replay.wiped) eraseSums(block, 0);
    for (auto& [number, u] : replay.units) putSums(block, number, kj::arrayPtr(&u.sums.back(), 1));
    put(block, replay.record);
    for (auto& [number, u] : replay.units) {
      if (u.restore) co_await restore(replay.record.slot, number, bytesOf(u.kept->bytes));
    }
    segments_.markDirty(replay.record.slot);
  }
  if (surveyed == nullptr) surveyNow();
  segments_.startMarking();
  if (!remembered) {
    uint64_t since = 0;
    while (since == 0) since = env_.random.next();
    cell_->reset(since);
  }

  for (auto number : old) co_await log_.retire(number);
  auto prepared = co_await log_.prepare(last + 1, logBytes_);
  KJ_REQUIRE(prepared == Errno::OK,
             "there is no room for the intent log: free some space on this disk", nameOf(prepared));
  log_.use();
  small_.addMuch();  // at a start nobody knows what was synced
  auto err = co_await syncOnce();
  KJ_REQUIRE(err == Errno::OK, "the store cannot be synced");
  dataSynced_ = logSynced_ = synced_ = syncStartedThrough_ = sequence_;
  putMeta();
  err = co_await index_->commit();
  KJ_REQUIRE(err == Errno::OK, "there is no room for the block index: free some space on this disk",
             nameOf(err));
  changedSinceCheckpoint_ = false;
  cell_->setSequence(sequence_);
  for (uint64_t number = meta.log; number <= last; ++number) co_await log_.retire(number);
  co_await log_.holdSpare(logBytes_);
  co_await ballast_.hold();
  tasks_.add(keepCheckpoints());
  tasks_.add(markSlots());
  tasks_.add(countUsage());
  tasks_.add(puncher_.run());
}

Task<void> DiskBlockStore::restore(uint64_t slot, uint32_t unit, Bytes bytes) {
  auto whole = kj::heapArray<kj::byte>(kUnitBytes);
  memcpy(whole.begin(), bytes.begin(), bytes.size());
  memset(whole.begin() + bytes.size(), 0, whole.size() - bytes.size());
  auto written = ballast_.insist(
      [&]() -> kj::Promise<Errno> { return segments_.write(slot, unit * kUnitBytes, whole); });
  auto err = co_await kj::mv(written);
  KJ_REQUIRE(err == Errno::OK, "what the intent log has of a block cannot be written to its place",
             nameOf(err));
}

void DiskBlockStore::surveyNow() {
  // An index of an older version.
  blockCount_ = 0;
  for (auto c = index_->from(kRecordTable, bytesOf(recordKey(BlockId(0)))); c->valid(); c->next()) {
    auto r = decodeRecord(c->value());
    segments_.wasUsed(r.slot);
    ++blockCount_;
    if (!r.committed || r.doubtful) uncertain_.insert(blockOfKey(c->key()));
  }
}

Task<void> DiskBlockStore::markSlots() {
  // Piece by piece, while the store serves.
  BlockId next;
  for (uint32_t left = 0; left == 0;) {
    left = kRecordsAtOnce;
    for (auto c = index_->from(kRecordTable, bytesOf(recordKey(next))); c->valid() && left > 0;
         c->next(), --left) {
      segments_.markUsed(decodeRecord(c->value()).slot);
      next = BlockId(blockOfKey(c->key()).value + 1);
    }
    co_await env_.clock.timer().afterDelay(1 * kj::MILLISECONDS);
  }
  segments_.allMarked();
  tasks_.add(puncher_.sweep());
}

namespace {

Task<kj::Own<BlockStore>> openStore(Env& env) {
  auto identity = co_await readIdentity(env);
  KJ_REQUIRE(identity != nullptr, "the store has no identity");
  auto index = co_await env.disk.openKv("index");
  auto cell = env.disk.sinceCell(KJ_ASSERT_NONNULL(identity).store);
  auto store = kj::heap<DiskBlockStore>(env, kj::mv(index), kj::mv(cell));
  co_await store->start();
  co_return kj::mv(store);
}

}  // namespace
}  // namespace dfs::block

namespace dfs {

kj::Promise<kj::Own<BlockStore>> openBlockStore(Env& env) {
  return block::openStore(env);
}

}  // namespace dfs
