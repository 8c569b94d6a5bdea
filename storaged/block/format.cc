#include "storaged/block/format.h"

#include "common/base/checksum.h"

#include <kj/debug.h>

#include <algorithm>
#include <bit>

namespace dfs::block {
namespace {

constexpr uint8_t kRecordWithSlot = 1;
constexpr uint8_t kRecordWithLayout = 2;
constexpr uint8_t kRecordWithLabel = 3;  // and with a layout
constexpr uint8_t kCommittedFlag = 1;
constexpr uint8_t kDoubtfulFlag = 2;
constexpr uint8_t kExactFlag = 4;  // older releases ignore it, and clear it with each change
constexpr uint8_t kSharedFlag = 8;
constexpr uint8_t kPreallocatedFlag = 16;
// Release 0.12.0 reads this word of Meta. Without it, that release would write records of format 3.
constexpr uint64_t kUsesAllRecordForms = 1;

std::string bigEndian(uint64_t value) {
  std::string key(8, 0);
  for (size_t i = 0; i < 8; ++i) key[i] = static_cast<char>(value >> (56 - 8 * i));
  return key;
}

bool isImpliedBySlot(const BlockRecord& r) {
  // The number of its slot and its length say everything about such a block's layout.
  return !r.shared && !r.preallocated && r.label.empty() && r.layout.slots.size() == 1 &&
         r.length <= bytesIn(r.layout.slots.begin()->first) &&
         r.layout.units() == unitRange(0, unitsUpTo(r.length));
}

}  // namespace

void putRecord(Encoder& to, const BlockRecord& r) {
  bool isShort = !r.exact || isImpliedBySlot(r);
  uint8_t flags = (r.committed ? kCommittedFlag : 0) | (r.doubtful ? kDoubtfulFlag : 0) |
                  (r.exact ? kExactFlag : 0) | (r.shared ? kSharedFlag : 0) |
                  (r.preallocated ? kPreallocatedFlag : 0);
  to.put<uint64_t>(isShort ? r.layout.slots.begin()->first : r.layout.slots.size());
  to.put(r.at.epoch).put(r.at.version).put(r.request.client).put(r.request.sequence).put(r.length);
  auto version = r.label.empty() ? kRecordWithLayout : kRecordWithLabel;
  to.put(isShort ? kRecordWithSlot : version).put(flags);
  to.put<uint16_t>(r.label.size()).putBytes(bytesOf(r.label));
  if (isShort) return;
  for (auto& [slot, units] : r.layout.slots) to.put(slot).putUnits(units);
}

BlockRecord getRecord(Decoder& from) {
  BlockRecord record;
  auto slotOrCount = from.get<uint64_t>();
  record.at.epoch = from.get<uint64_t>();
  record.at.version = from.get<uint64_t>();
  record.request.client = from.get<uint64_t>();
  record.request.sequence = from.get<uint64_t>();
  record.length = from.get<uint32_t>();
  auto version = from.get<uint8_t>();
  KJ_REQUIRE(version >= kRecordWithSlot && version <= kRecordWithLabel,
             "a record of the block index is of a version that this program does not know",
             version);
  auto flags = from.get<uint8_t>();
  record.committed = (flags & kCommittedFlag) != 0;
  record.doubtful = (flags & kDoubtfulFlag) != 0;
  record.exact = (flags & kExactFlag) != 0;
  record.shared = (flags & kSharedFlag) != 0;
  record.preallocated = (flags & kPreallocatedFlag) != 0;
  auto labelBytes = from.get<uint16_t>();
  if (version == kRecordWithLabel) record.label = stringOf(from.getBytes(labelBytes));
  if (version == kRecordWithSlot) {
    record.layout.slots[slotOrCount] = unitRange(0, unitsUpTo(record.length));
    return record;
  }
  for (uint64_t i = 0; i < slotOrCount; ++i) {
    auto slot = from.get<uint64_t>();
    record.layout.slots[slot] = from.getUnits();
  }
  return record;
}

std::string encode(const BlockRecord& record) {
  Encoder w;
  putRecord(w, record);
  if (const auto& sums = record.sums) {
    w.put(sums->digest).putUnits(sums->data).putUnits(sums->zeros).putUnits(sums->lost);
    w.putBytes(bytesOf(
        encodeSums(sums->isInline() ? sums->inlined : std::vector{sums->slot, sums->checksum})));
  }
  return w.finish();
}

BlockRecord decodeRecord(Bytes bytes) {
  Decoder r(bytes);
  auto record = getRecord(r);
  if (!r.atEnd()) {
    auto& sums =
        record.sums.emplace(SumsEntry{r.get<uint64_t>(), r.getUnits(), r.getUnits(), r.getUnits()});
    if (sums.isInline()) {
      sums.inlined = decodeSums(r.getBytes(sums.data.count() * sizeof(uint64_t)));
    } else {
      sums.slot = r.get<uint64_t>();
      sums.checksum = r.get<uint64_t>();
    }
  }
  KJ_REQUIRE(r.atEnd() && record.length <= kBlockBytes, "a record of the block index is malformed");
  return record;
}

std::string encode(const Group& group) {
  Encoder w;
  for (auto sum : group) w.put(sum);
  return w.finish();
}

Group decodeGroup(Bytes bytes) {
  KJ_REQUIRE(bytes.size() == sizeof(Group), "a group of sums has a wrong size", bytes.size());
  Decoder r(bytes);
  Group group;
  for (auto& sum : group) sum = r.get<uint64_t>();
  return group;
}

std::string encode(const UnitCounts& counts) {
  Encoder w;
  for (auto run : counts) w.put<uint16_t>(run.end).put(run.blocks);
  return w.finish();
}

UnitCounts decodeCounts(Bytes bytes) {
  Decoder r(bytes);
  UnitCounts counts;
  while (!r.atEnd()) counts.push_back({r.get<uint16_t>(), r.get<uint32_t>()});
  return counts;
}

std::string encode(const Meta& meta) {
  Encoder w;
  w.put(meta.log).put(meta.sequence).put(meta.format);
  w.put(meta.redoLog).put(meta.salt).put(meta.countedBelow.value).put(kUsesAllRecordForms);
  for (auto sequence : meta.rejected) w.put(sequence);
  return w.finish();
}

Meta decodeMeta(Bytes bytes) {
  Decoder r(bytes);
  Meta meta;
  meta.log = r.get<uint64_t>();
  meta.sequence = r.get<uint64_t>();
  meta.format = r.get<uint64_t>();
  if (meta.format > kStoreFormat) {
    refuseTooNew("this block store", static_cast<uint32_t>(meta.format), kStoreFormat,
                 "start the dfs-storaged that used it last, or a newer one; nothing was changed");
  }
  if (meta.format <= kSingleSlotFormat) return meta;
  meta.redoLog = r.get<uint64_t>();
  meta.salt = r.get<uint64_t>();
  meta.countedBelow = BlockId(r.get<uint64_t>());
  r.get<uint64_t>();  // This is the place of kUsesAllRecordForms.
  while (!r.atEnd()) meta.rejected.insert(r.get<uint64_t>());
  return meta;
}

std::string encode(const Survey& survey) {
  Encoder w;
  w.put(survey.blocks).put(uint64_t(survey.ends.size()));
  for (auto end : survey.ends) w.put(end);
  for (auto block : survey.uncertain) w.put(block.value);
  return w.finish();
}

Survey decodeSurvey(Bytes bytes) {
  Decoder r(bytes);
  Survey survey;
  survey.blocks = r.get<uint64_t>();
  auto kinds = r.get<uint64_t>();
  KJ_REQUIRE(kinds <= kSlotBytes.size(), "the survey of the block index is malformed", kinds);
  for (uint64_t kind = 0; kind < kinds; ++kind) survey.ends.push_back(r.get<uint64_t>());
  while (!r.atEnd()) survey.uncertain.push_back(BlockId(r.get<uint64_t>()));
  return survey;
}

std::string encode(const Usage& usage) {
  Encoder w;
  w.put(usage.log);
  for (auto& [chain, bytes] : usage.held) w.put(chain.value).put(bytes);
  return w.finish();
}

Usage decodeUsage(Bytes bytes) {
  Decoder r(bytes);
  Usage usage{r.get<uint64_t>(), {}};
  while (!r.atEnd()) {
    ChainId chain(r.get<uint64_t>());
    usage.held[chain] = r.get<uint64_t>();
  }
  return usage;
}

std::string encode(const Rollbacks& rollbacks) {
  Encoder w;
  w.put(rollbacks.log);
  for (const auto& [block, at] : rollbacks.blocks) w.put(block.value).put(at.epoch).put(at.version);
  return w.finish();
}

Rollbacks decodeRollbacks(Bytes bytes) {
  Decoder r(bytes);
  Rollbacks rollbacks{r.get<uint64_t>(), {}};
  while (!r.atEnd()) {
    BlockId block(r.get<uint64_t>());
    rollbacks.blocks[block] = {r.get<uint64_t>(), r.get<uint64_t>()};
  }
  return rollbacks;
}

std::string encode(const SpaceState& state) {
  Encoder w;
  w.put(state.isClosed).put(state.sweepsDue);
  for (auto [slot, owner] : state.unsettled) w.put(slot).put(owner.value);
  return w.finish();
}

SpaceState decodeSpaceState(Bytes bytes) {
  Decoder r(bytes);
  SpaceState state{r.get<bool>(), r.get<uint8_t>()};
  while (!r.atEnd()) {
    auto slot = r.get<uint64_t>();
    state.unsettled[slot] = BlockId(r.get<uint64_t>());
  }
  return state;
}

std::string encodeSums(const std::vector<uint64_t>& sums) {
  static_assert(std::endian::native == std::endian::little);
  return stringOf(kj::arrayPtr(sums.data(), sums.size()).asBytes());
}

std::vector<uint64_t> decodeSums(Bytes bytes) {
  std::vector<uint64_t> sums(bytes.size() / sizeof(uint64_t));
  std::copy_n(bytes.begin(), sums.size() * sizeof(uint64_t),
              reinterpret_cast<kj::byte*>(sums.data()));
  return sums;
}

std::string recordKey(BlockId block) {
  return bigEndian(block.value);
}

BlockId blockOfKey(Bytes key) {
  KJ_REQUIRE(key.size() >= 8, "a key of the block index is too short");
  uint64_t value = 0;
  for (size_t i = 0; i < 8; ++i) value = value << 8 | key[i];
  return BlockId(value);
}

std::string sumKey(BlockId block, uint32_t group) {
  auto key = bigEndian(block.value);
  key.push_back(static_cast<char>(group));
  return key;
}

std::string slotKey(uint64_t slot) {
  return bigEndian(slot);
}

uint64_t zeroUnitSum() {
  static const uint64_t sum = [] {
    kj::byte zeros[kUnitBytes] = {};
    return checksum(kj::arrayPtr(zeros, sizeof zeros));
  }();
  return sum;
}

}  // namespace dfs::block
