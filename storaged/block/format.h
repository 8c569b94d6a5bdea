#pragma once
// What lies on the disk of a store: records of the index and of the intent log. Persisted: version 1. README.md has the page;
// format_test.cc the golden bytes. All numbers are little-endian, keys big-endian.
//
// Thread: any; pure functions.

#include "common/base/ids.h"
#include "common/base/kv.h"
#include "common/base/limits.h"
#include "storaged/block/block_store.h"
#include "storaged/block/slots.h"

#include <array>
#include <string>
#include <vector>

namespace dfs::block {

inline constexpr KvTable kRecordTable{0};  // block -> BlockRecord
inline constexpr KvTable kSumTable{1};     // block, group of kUnitsPerGroup units -> their sums
inline constexpr KvTable kMetaTable{2};    // "meta" -> Meta, "survey" -> Survey, "usage" -> Usage

inline constexpr uint32_t kUnitsPerBlock = kBlockBytes / kUnitBytes;
inline constexpr uint32_t kGroupsPerBlock = kUnitsPerBlock / kUnitsPerGroup;

using Group =
    std::array<uint64_t, kUnitsPerGroup>;  // 0: the unit was never written and reads as zeros

uint64_t zeroUnitSum();  // of a unit that was written and holds zeros

inline constexpr uint64_t kTornSum = 1;
// In place of a unit's sum: a crash left bytes of no known state there. Until the block is replaced or
// accepted the unit cannot be read.

constexpr bool occupiesDisk(uint64_t unitSum) {
  return unitSum != 0 && unitSum != kLostSum;
}

struct BlockRecord {
  uint64_t slot = 0;
  BlockVersion at;
  uint32_t length = 0;
  bool committed = false;
  bool doubtful = false;
  RequestId request;
};

struct Meta {
  uint64_t log = 0;       // the first intent log to replay
  uint64_t sequence = 0;  // of the last intent that the index holds
};

struct Survey {  // of the whole index, so that a start need not read it
  uint64_t blocks = 0;
  std::array<uint64_t, kSlotBytes.size()> ends{};  // Segments::ends()
  std::vector<BlockId> uncertain;                  // uncommitted, or doubtful
};

struct Usage {
  uint64_t log = 0;  // valid only if equal to Meta::log: older releases do not update this record
  ChainBytes held;
};

enum class IntentKind : uint8_t {
  NONE = 0,
  WRITE =
      1,  // sums of [firstUnit, firstUnit + sums) are new; units from clearFirst on that are not among them are gone
  INSTALL = 2,  // the whole block: all its sums from unit 0, in a new slot
  ERASE = 3,
  COMMIT = 4,  // record.at is committed
  ACCEPT = 5,  // all sums from unit 0, made anew from what lies there
  // These two come with a sync of the log alone, and have the sequence of the intent before them:
  BYTES = 6,   // what firstUnit holds, of the one sum in `sums`
  SYNCED = 7,  // there are all of them that `settled` needs
};

struct Intent {
  uint64_t sequence = 0;
  uint64_t dataSynced =
      0;  // known at the time of writing: the data of all intents up to it is on the disk,
  uint64_t logSynced = 0;  // and all intents up to this one are
  uint64_t settled =
      0;  // all up to this one outlives a power cut: its data is on the disk, or in BYTES
  IntentKind kind = IntentKind::NONE;
  BlockId block;
  BlockRecord record;  // after this intent
  uint32_t firstUnit = 0;
  uint32_t clearFirst = kUnitsPerBlock;
  std::vector<uint64_t> sums;
  std::string bytes;  // of BYTES: what follows them in the unit are zeros
};

std::string encode(const BlockRecord& record);
BlockRecord decodeRecord(Bytes bytes);  // throws if it is none
std::string encode(const Group& group);
Group decodeGroup(Bytes bytes);
std::string encode(const Meta& meta);
Meta decodeMeta(Bytes bytes);
std::string encode(const Survey& survey);
Survey decodeSurvey(Bytes bytes);
std::string encode(const Usage& usage);
Usage decodeUsage(Bytes bytes);

std::string recordKey(BlockId block);
BlockId blockOfKey(Bytes key);
std::string sumKey(BlockId block, uint32_t group);
inline Bytes bytesOf(const std::string& text) {
  return Bytes(reinterpret_cast<const kj::byte*>(text.data()), text.size());
}

inline constexpr size_t kIntentHeadBytes = 128;
std::string encode(const Intent& intent, uint64_t log);
// `log`: the number of the log that it goes into, part of its checksum: what an older log left in the same place is never taken for it.
bool looksLikeIntent(const kj::byte* bytes);
// Whether the magic stands there: a quick look at 4 bytes.
bool holdsIntentMagic(Bytes bytes);
// Whether a search through a damaged log might take something in there for an intent: such bytes do not go into one.
kj::Maybe<Intent> decodeIntent(Bytes bytes, uint64_t log, size_t& used);
// Of the intent that begins at bytes[0]; `used`: its size, a multiple of 8. Null if there is none or it is damaged.

}  // namespace dfs::block
