#pragma once
// What lies on the disk of a store: the records of its index. Persisted. README.md has the page;
// format_test.cc the golden bytes. All numbers are little-endian, keys big-endian.
//
// Thread: any; pure functions.

#include "common/base/ids.h"
#include "common/base/kv.h"
#include "common/base/limits.h"
#include "common/cluster/versions.h"
#include "storaged/block/block_store.h"
#include "storaged/block/layout.h"
#include "storaged/tree/codec.h"

#include <array>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace dfs::block {

inline constexpr KvTable kRecordTable{0};  // block -> BlockRecord
inline constexpr KvTable kSumTable{
    1};  // block, group of kUnitsPerGroup units -> their sums; up to format 4
inline constexpr KvTable kMetaTable{
    2};  // "meta" -> Meta, "survey" -> Survey, "usage" -> Usage, "space" -> SpaceState, "rollbacks" -> Rollbacks
inline constexpr KvTable kCountTable{3};   // slot of sharing blocks -> UnitCounts
inline constexpr KvTable kUserTable{4};    // such a slot, block with units in it -> nothing
inline constexpr KvTable kFreeTable{
    5};  // first of kUnitsPerBlock slots -> the set of the free ones; from format 5 on
inline constexpr KvTable kDigestTable{6};  // bits, first id of a range -> its digest; likewise
inline constexpr KvTable kErasedTable{7};
// During the conversion, for each run of keys that were erased from LMDB: table and the key after it -> table and its first key.

enum class IndexStage { LMDB, CONVERTING, TREE };  // where the tables are (B11)

inline constexpr uint64_t kSingleSlotFormat = 3;  // the last with one slot for each block
inline constexpr BlockId kAllCounted{UINT64_MAX};

using Group =
    std::array<uint64_t, kUnitsPerGroup>;  // 0: the unit was never written and reads as zeros

uint64_t zeroUnitSum();  // of a unit that was written and holds zeros

inline constexpr uint64_t kTornSum = 1;
// In place of a unit's sum: a crash under an older format left bytes of no known state there. Until the block is replaced or
// accepted the unit cannot be read.

inline constexpr uint64_t kUnknownSum =
    3;  // in place of a unit's sum that could not be read: the unit cannot be either

constexpr bool occupiesDisk(uint64_t unitSum) {
  return unitSum != 0 && unitSum != kLostSum;
}

inline constexpr size_t kInlineSumsMax = 64;

struct SumsEntry {
  // What a record of format 5 says of its block's sums. Units in none of the sets have the sum 0.
  uint64_t digest = 0;  // as BlockStore::digest()
  UnitSet data, zeros, lost;
  std::vector<uint64_t> inlined =
      {};  // the sums of `data`, if they are few; else they lie in a slot, in the same form
  uint64_t slot = 0;  // 0: they have changed since the last checkpoint
  uint64_t checksum = 0;

  bool isInline() const { return data.count() <= kInlineSumsMax; }
};

struct BlockRecord : StoredBlock {
  Layout layout;
  bool exact = true;          // false: of the layout's units, only those with a sum are there
  bool shared = false;        // its slots have UnitCounts; otherwise they are its own
  bool preallocated = false;  // the layout may have units without a sum
  std::optional<SumsEntry> sums;  // only in the index. Without it they are in kSumTable
};

struct CountedRun {
  uint32_t end;     // it begins where the previous one ends
  uint32_t blocks;  // that refer to each of its units
};
using UnitCounts = std::vector<CountedRun>;  // the last ends at kUnitsPerBlock

struct Meta {
  uint64_t log = 1;       // the first intent log to replay
  uint64_t sequence = 0;  // of the last intent that the index holds
  uint64_t format = kSingleSlotFormat;
  // From format 4 on:
  uint64_t redoLog =
      0;  // the logs from here to `log`, while they exist, have units that may not be in place
  uint64_t salt = 0;  // of the logs' checksums; secret, so that file data cannot pass for a record
  BlockId countedBelow = kAllCounted;  // Usage covers these blocks, and all that share
  std::set<uint64_t> rejected = {};    // intents in those logs that do not count
};

struct Survey {  // of the whole index, so that a start need not read it
  uint64_t blocks = 0;
  std::vector<uint64_t> ends;  // SlotPool::ends(), of the kinds that the format has
  std::vector<BlockId> uncertain;                  // uncommitted, or doubtful
};

struct Usage {
  uint64_t log = 0;  // valid only if equal to Meta::log: older releases do not update this record
  ChainBytes held;
};

struct Rollbacks {
  uint64_t log = 0;  // equal to Meta::log unless an older release, without SYNC records, has run
  RolledBackBlocks blocks;
};

using SlotOwners = std::map<uint64_t, BlockId>;  // of a shared slot any block, or none

struct SpaceState {
  static constexpr uint8_t kSweeps = 2;  // the scrub that is under way, and a whole one

  bool isClosed = false;  // nothing was written after this commit
  uint8_t sweepsDue = 0;  // scrubs that have yet to end before all unused space has been punched
  SlotOwners unsettled = {};  // slots that are not free, but of which a part or all may be unused
};

void putRecord(Encoder& to, const BlockRecord& record);
BlockRecord getRecord(Decoder& from);
std::string encode(const BlockRecord& record);
BlockRecord decodeRecord(Bytes bytes);  // throws if it is none
std::string encode(const Group& group);
Group decodeGroup(Bytes bytes);
std::string encode(const UnitCounts& counts);
UnitCounts decodeCounts(Bytes bytes);
std::string encode(const Meta& meta);  // REQUIRES: its format is above kSingleSlotFormat.
Meta decodeMeta(Bytes bytes);
std::string encode(const Survey& survey);
Survey decodeSurvey(Bytes bytes);
std::string encode(const Usage& usage);
Usage decodeUsage(Bytes bytes);
std::string encode(const Rollbacks& rollbacks);
Rollbacks decodeRollbacks(Bytes bytes);
std::string encode(const SpaceState& state);
SpaceState decodeSpaceState(Bytes bytes);
std::string encodeSums(const std::vector<uint64_t>& sums);
std::vector<uint64_t> decodeSums(Bytes bytes);

std::string recordKey(BlockId block);
BlockId blockOfKey(Bytes key);
std::string sumKey(BlockId block, uint32_t group);
std::string slotKey(uint64_t slot);

}  // namespace dfs::block
