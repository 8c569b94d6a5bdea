#include "storaged/block/legacy/legacy_replay.h"

#include "common/base/checksum.h"

#include <algorithm>

namespace dfs::block {
namespace {

enum class IntentKind : uint32_t {
  WRITE = 1,    // `sums` are new from firstUnit on; other units from clearFirst on are gone
  INSTALL = 2,  // the whole block, in a new slot
  ERASE = 3,
  COMMIT = 4,  // record.at is committed
  ACCEPT = 5,  // all sums, made anew from what lies there
  // These two come with a sync of the log alone, and have the sequence of the intent before them:
  BYTES = 6,   // what firstUnit holds, of the one sum in `sums`
  SYNCED = 7,  // there are all of them that `settled` needs
};

struct LegacyIntent {
  uint64_t sequence;
  uint64_t dataSynced;  // the data of all intents up to it was known to be in place,
  uint64_t logSynced;   // and the log to be durable up to this one
  BlockId block;
  BlockRecord record;  // after this intent
  IntentKind kind;
  uint32_t firstUnit;
  uint32_t clearFirst;
  uint64_t settled = 0;  // all up to this one have their data in place, or in BYTES
  std::vector<uint64_t> sums = {};
  std::string bytes = {};  // of BYTES, without the zeros at the end
};

LegacyIntent decodeLegacyIntent(Bytes body) {
  Decoder from(body);
  LegacyIntent intent{from.get<uint64_t>(),          from.get<uint64_t>(), from.get<uint64_t>(),
                      BlockId(from.get<uint64_t>()), getRecord(from),      from.get<IntentKind>(),
                      from.get<uint32_t>(),          from.get<uint32_t>()};
  uint64_t count = from.get<uint32_t>();
  intent.settled = from.get<uint64_t>();
  from.get<uint64_t>();
  for (uint64_t i = 0; i < count; ++i) intent.sums.push_back(from.get<uint64_t>());
  intent.bytes = stringOf(from.rest());
  KJ_REQUIRE(intent.firstUnit + count <= kUnitsPerBlock && intent.bytes.size() <= kUnitBytes &&
                 (intent.kind != IntentKind::BYTES || count == 1),
             "an intent with a good checksum is malformed");
  return intent;
}

RecordOrder orderOfLegacyIntent(Bytes body) {
  auto intent = decodeLegacyIntent(body);
  bool beside = intent.kind == IntentKind::BYTES || intent.kind == IntentKind::SYNCED;
  return {intent.sequence - (beside ? 0 : 1), intent.sequence, intent.logSynced};
}

struct Replay {
  // What the intents make of one block.
  std::vector<const LegacyIntent*> intents;

  bool exists = false;
  bool wiped = false;  // the sums of the index no longer mean anything
  BlockRecord record;
  struct Unit {
    std::vector<uint64_t> sums;  // what may lie there, oldest first; 0: nothing
    bool based =
        false;  // the first of them is known to have been there: what was before counts no more
    bool check = false;                  // bytes of the last may not have reached the disk
    const LegacyIntent* kept = nullptr;  // has those of one of them
    bool restore = false;                // they are to be written again
  };
  std::map<uint32_t, Unit> units;

  uint64_t slot() const { return record.layout.slots.begin()->first; }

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

  void step(const LegacyIntent& intent, bool check, bool settled) {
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

bool settleUnit(Replay::Unit& u, uint64_t onDisk, uint64_t inIndex) {
  // False: its last write is incomplete.
  if (onDisk == u.sums.back()) return true;
  u.restore = u.kept != nullptr && u.kept->sums[0] == u.sums.back();
  if (u.restore) return true;
  // Bytes of an earlier state, or none that anybody knows.
  std::set<uint64_t> earlier(u.sums.begin(), u.sums.end() - 1);
  if (!u.based) earlier.insert(inIndex);
  if (earlier.contains(onDisk)) {
    u.sums.back() = onDisk;
  } else if (u.kept == nullptr && earlier.contains(kLostSum)) {
    u.sums.back() = kLostSum;  // what lies there may be another block's
  } else if (earlier.contains(0)) {
    u.sums.back() = 0;
  } else if (u.kept != nullptr) {
    u.sums.back() = u.kept->sums[0];
    u.restore = true;
  } else {
    u.sums.back() = kTornSum;
  }
  return false;
}

Task<void> settleBlock(StoreParts& parts, BlockId block, Replay& replay, uint64_t trusted,
                       uint64_t settled) {
  bool doubtful = false;
  auto bytes = kj::heapArray<kj::byte>(kUnitBytes);
  for (;;) {
    replay.run(parts.index.peek(block), trusted, settled);
    if (!replay.exists) co_return;
    for (auto& [number, u] : replay.units) {
      if (!u.check || !occupiesDisk(u.sums.back())) continue;
      auto err = co_await parts.segments.read(replay.slot(), number * kUnitBytes, bytes);
      KJ_REQUIRE(err == Errno::OK, "a block cannot be read", block.value, nameOf(err));
      auto inIndex =
          replay.wiped ? 0 : parts.index.groups().get(block, unitRange(number, number + 1))[0];
      doubtful = !settleUnit(u, checksum(bytes), inIndex) || doubtful;
    }
    if (!doubtful) co_return;
    // A whole block whose bytes did not all arrive never was: back to what was before.
    auto& list = replay.intents;
    auto torn = std::find_if(list.rbegin(), list.rend(), [&](const LegacyIntent* i) {
      return i->kind == IntentKind::INSTALL && i->sequence > trusted;
    });
    if (torn == list.rend()) break;
    // But not what a sync has kept of that.
    auto kept = std::remove_if(std::prev(torn.base()), list.end(),
                               [](const LegacyIntent* i) { return i->kind != IntentKind::BYTES; });
    list.erase(kept, list.end());
  }
  replay.record.doubtful = true;
  replay.record.committed = false;
  replay.record.request = RequestId();  // its repeat must be done, not answered (B4)
  KJ_LOG(WARNING, "a block was being written at the crash: it will be compared", block.value);
}

Intent outcomeOf(BlockIndex& index, BlockId block, const Replay& replay) {
  Intent intent;
  intent.block = block;
  intent.kind = replay.exists ? Intent::Kind::PUT : Intent::Kind::ERASE;
  if (!replay.exists) return intent;
  intent.record = replay.record;
  intent.record.exact = true;
  intent.changed = unitRange(0, unitsUpTo(replay.record.length));
  if (!replay.wiped) intent.sums = index.groups().get(block, intent.changed);
  intent.sums.resize(intent.changed.count());
  for (uint32_t unit = 0; unit < intent.sums.size(); ++unit) {
    if (replay.units.contains(unit)) intent.sums[unit] = replay.units.at(unit).sums.back();
    intent.record.layout.slots[replay.slot()][unit] = occupiesDisk(intent.sums[unit]);
  }
  return intent;
}

Task<void> restoreUnits(StoreParts& parts, const Replay& replay) {
  auto bytes = kj::heapArray<kj::byte>(kUnitBytes);
  for (auto& unit : replay.units) {
    if (!unit.second.restore) continue;
    expandUnit(unit.second.kept->bytes, bytes.begin());
    auto written = parts.ballast.insist([&]() -> kj::Promise<Errno> {
      return parts.segments.write(replay.slot(), unit.first * kUnitBytes, bytes);
    });
    auto err = co_await kj::mv(written);
    KJ_REQUIRE(err == Errno::OK,
               "what the intent log has of a block cannot be written to its place", nameOf(err));
  }
}

}  // namespace

Task<uint64_t> replayLegacyLogs(StoreParts& parts, kj::ArrayPtr<const LogFile> logs,
                                uint64_t sequence) {
  std::vector<LegacyIntent> intents;
  auto records = recordsAfter(sequence, logs, orderOfLegacyIntent);
  KJ_REQUIRE(!records.isDamaged,
             "the intent log is damaged where it was synced: this store cannot be trusted and "
             "is left as it is. Its data is on the other members of its chains: move the data "
             "directory away and start the daemon on an empty one");
  intents.reserve(records.bodies.size());
  for (auto body : records.bodies) intents.push_back(decodeLegacyIntent(body));
  uint64_t trusted = sequence, settled = 0;
  std::map<BlockId, Replay> replays;
  for (auto& intent : intents) {
    sequence = intent.sequence;
    trusted = kj::max(trusted, intent.dataSynced);
    settled = kj::max(settled, intent.settled);
    if (intent.kind != IntentKind::SYNCED) replays[intent.block].intents.push_back(&intent);
  }
  if (isRemembered(*parts.cell, sequence)) trusted = kj::max(trusted, parts.cell->sequence());

  for (auto& [block, replay] : replays)
    co_await settleBlock(parts, block, replay, trusted, settled);
  for (auto& [block, replay] : replays) {
    if (replay.exists) {
      parts.pool.wereUsed(replay.record.layout);
      parts.segments.markDirty(replay.slot());
      co_await restoreUnits(parts, replay);
    }
    parts.index.apply(outcomeOf(parts.index, block, replay), {});
  }
  co_return sequence;
}

}  // namespace dfs::block
