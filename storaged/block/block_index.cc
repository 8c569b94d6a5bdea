#include "storaged/block/block_index.h"

#include "common/base/checksum.h"

namespace dfs::block {
namespace {

constexpr const char* kMetaKey = "meta";
constexpr const char* kSurveyKey = "survey";
constexpr const char* kUsageKey = "usage";
constexpr const char* kSpaceKey = "space";
constexpr const char* kRollbacksKey = "rollbacks";
constexpr const char* kUnconvertedKey = "unconverted";
constexpr size_t kUnrestorableSumsMax = 4096;
constexpr uint32_t kBlocksCountedAtOnce = 4;

}  // namespace

kj::Maybe<Meta> BlockIndex::load() {
  auto stored = kv_.get(kMetaTable, bytesOf(kMetaKey));
  if (stored == nullptr) {
    countedBelow_ = kAllCounted;
    return nullptr;
  }
  auto meta = decodeMeta(KJ_ASSERT_NONNULL(stored));
  auto usage = kv_.get(kMetaTable, bytesOf(kUsageKey)).map(decodeUsage).orDefault(Usage());
  if (usage.log == meta.log) {
    held_ = kj::mv(usage.held);
    countedBelow_ = meta.countedBelow;
  }
  auto rollbacks =
      kv_.get(kMetaTable, bytesOf(kRollbacksKey)).map(decodeRollbacks).orDefault(Rollbacks());
  logHasSyncRecords_ = rollbacks.log == meta.log;
  rolledBack_ = kj::mv(rollbacks.blocks);
  if (hasTree()) {
    space = decodeSpaceState(KJ_ASSERT_NONNULL(kv_.get(kMetaTable, bytesOf(kSpaceKey))));
    unconverted_ =
        Decoder(KJ_ASSERT_NONNULL(kv_.get(kMetaTable, bytesOf(kUnconvertedKey)))).get<uint64_t>();
  }
  survey();
  return kj::mv(meta);
}

void BlockIndex::survey() {
  auto stored = kv_.get(kMetaTable, bytesOf(kSurveyKey));
  KJ_IF_MAYBE(bytes, stored) {
    auto known = decodeSurvey(*bytes);
    blockCount_ = known.blocks;
    pool_.wereUsed(known.ends);
    uncertain_.insert(known.uncertain.begin(), known.uncertain.end());
    return;
  }
  for (auto c = kv_.from(kRecordTable, bytesOf(recordKey(BlockId()))); c->valid(); c->next()) {
    auto record = decodeRecord(c->value());
    pool_.wereUsed(record.layout);
    ++blockCount_;
    if (!record.committed || record.doubtful) uncertain_.insert(blockOfKey(c->key()));
  }
}

void BlockIndex::placeSums(BlockId block) {
  auto record = KJ_ASSERT_NONNULL(peek(block));
  sumSlots_.place(block, pool_.take(kSumsKind), *record.sums);
  put(block, record);
}

Task<void> BlockIndex::prepareCommitInPause() {
  co_await prepareCommit();
  auto blocks = sumSlots_.changed();
  for (auto block : blocks) {
    co_await prefetch(block);
    placeSums(block);
  }
}

void BlockIndex::commitTreeRecords() {
  for (auto block : sumSlots_.changed()) placeSums(block);
  digests_.storeNow();
  kv_.put(kMetaTable, bytesOf(kSpaceKey), bytesOf(encode(space)));
  kv_.put(kMetaTable, bytesOf(kUnconvertedKey), bytesOf(Encoder().put(unconverted_).finish()));
  space.unsettled.clear();
}

kj::Promise<Errno> BlockIndex::commit(Meta meta) {
  if (hasTree()) {
    meta.format = kStoreFormat;
    commitTreeRecords();
  }
  auto ends = pool_.ends();
  if (!hasTree()) ends.resize(kSumsKind);
  meta.countedBelow = countedBelow_;
  kv_.put(kMetaTable, bytesOf(kMetaKey), bytesOf(encode(meta)));
  kv_.put(kMetaTable, bytesOf(kSurveyKey), bytesOf(encode(Survey{blockCount_, ends, uncertain()})));
  kv_.put(kMetaTable, bytesOf(kUsageKey), bytesOf(encode(Usage{meta.log, held_})));
  kv_.put(kMetaTable, bytesOf(kRollbacksKey), bytesOf(encode(Rollbacks{meta.log, rolledBack_})));
  dirty_ = false;
  return kv_.commit();
}

void BlockIndex::noteRolledBack(BlockId block) {
  if (isFragmentKey(block)) return;
  auto found = peek(block);
  KJ_IF_MAYBE(record, found) rolledBack_[block] = record->at;
}

void BlockIndex::forgetRolledBack(const std::vector<BlockId>& blocks) {
  for (auto block : blocks) dirty_ = rolledBack_.erase(block) != 0 || dirty_;
}

kj::Promise<void> BlockIndex::prefetch(BlockId first, uint32_t blocks) {
  return kv_.prefetch(kRecordTable, recordKey(first), recordKey(BlockId(UINT64_MAX)), blocks);
}

Task<void> BlockIndex::prefetchForUpdate(BlockId block) {
  co_await prefetch(block);
  auto record = peek(block).orDefault(BlockRecord());
  if (!record.shared) co_return;
  for (const auto& entry : record.layout.slots) {
    co_await kv_.prefetch(kCountTable, slotKey(entry.first));
    co_await kv_.prefetch(kUserTable, slotKey(entry.first) + recordKey(block));
  }
}

Task<void> BlockIndex::prefetchSlot(uint64_t slot, BlockId owner) {
  co_await prefetch(owner);
  co_await kv_.prefetch(kCountTable, slotKey(slot));
}

kj::Promise<void> BlockIndex::prefetchUsers(uint64_t slot) {
  return kv_.prefetch(kUserTable, slotKey(slot), slotKey(slot + 1), SIZE_MAX);
}

kj::Maybe<BlockRecord> BlockIndex::peek(BlockId block) {
  return kv_.get(kRecordTable, bytesOf(recordKey(block))).map(decodeRecord);
}

kj::Maybe<BlockRecord> BlockIndex::find(BlockId block) {
  auto found = peek(block);
  KJ_IF_MAYBE(record, found) {
    if (std::exchange(record->exact, true)) return found;
    auto& units = record->layout.slots.begin()->second;
    BlockSums sums;
    sums.set(units, groups_.get(block, units));
    units = sums.where(occupiesDisk);
  }
  return found;
}

std::vector<BlockId> BlockIndex::list(BlockId above, uint32_t blocksMax) {
  std::vector<BlockId> all;
  auto c = kv_.from(kRecordTable, bytesOf(recordKey(BlockId(above.value + 1))));
  for (; c->valid() && all.size() < blocksMax; c->next()) all.push_back(blockOfKey(c->key()));
  return all;
}

Task<IndexedBlock> BlockIndex::fetch(BlockId block, UnitSet units, Sums source) {
  for (;;) {
    co_await prefetch(block);
    auto found = peek(block);
    if (found == nullptr) co_return IndexedBlock();
    auto& record = KJ_ASSERT_NONNULL(found);
    if (!record.sums) co_return IndexedBlock{found, groups_.load(block, record, units)};
    auto sums = source == Sums::CACHED ? sumSlots_.cached(block, *record.sums, units)
                                       : sumSlots_.inMemory(block, *record.sums);
    if (!sums) {
      sums = co_await sumSlots_.read(*record.sums);
      if (sums && source == Sums::CACHED) sumSlots_.cache(*record.sums, *sums);
    }
    if (!sums) sums = co_await restoreSums(block, record);
    if (sums) co_return IndexedBlock{kj::mv(found), kj::mv(*sums)};
  }
}

Task<std::optional<BlockSums>> BlockIndex::restoreSums(BlockId block, BlockRecord record) {
  // Null: the block has changed meanwhile, and a checkpoint may have given the slot to others.
  const auto& entry = *record.sums;
  auto current = [&]() {
    auto now = peek(block).orDefault(BlockRecord());
    return now.sums && now.sums->slot == entry.slot && now.sums->checksum == entry.checksum
               ? std::optional(now)
               : std::nullopt;
  };
  std::optional<BlockSums> sums;
  if (current() && !unrestorableSums_.contains(entry.checksum))
    sums = co_await sumSlots_.recompute(entry, record.layout);
  auto now = current();
  if (!now) co_return std::nullopt;
  auto what = "the checksums of block " + std::to_string(block.value) + " were damaged";
  if (sums) {
    listener_.survived(what + ", and were restored from its data");
    abandonedSlots_.push_back(std::exchange(now->sums->slot, 0));
    sumSlots_.change(block, *sums);
    put(block, *now);
    co_return sums;
  }
  if (unrestorableSums_.size() < kUnrestorableSumsMax &&
      unrestorableSums_.insert(entry.checksum).second)
    listener_.survived(what + ", and so was its data: it counts as a bad replica");
  co_return BlockSums(entry, std::vector(entry.data.count(), kUnknownSum));
}

Task<IndexedBlock> BlockIndex::fetchForUpdate(BlockId block, UnitSet units) {
  co_await prefetchForUpdate(block);
  co_return co_await fetch(block, units);
}

SumsEntry BlockIndex::describeSums(BlockId block, const BlockRecord& record) {
  return record.sums ? *record.sums : groups_.load(block, record, ~UnitSet()).entry(record.length);
}

Task<Outcome<KnownDigests>> BlockIndex::rangeDigests(BlockId first, uint8_t bits, uint64_t salt) {
  size_t level = std::find(kRangeBits.begin(), kRangeBits.end(), bits) - kRangeBits.begin();
  if (level + 1 >= kRangeBits.size() || rangeOf(first, bits) != first) co_return Errno::INVAL;
  if (kv_.stage() != IndexStage::TREE) co_return KnownDigests();
  // Before and after the wait: the digests are of a moment in between.
  std::set<BlockId> unsure;
  auto collect = [&]() {
    for (auto at = uncertain_.lower_bound(first);
         at != uncertain_.end() && rangeOf(*at, bits) == first; ++at)
      unsure.insert(rangeOf(*at, kRangeBits[level + 1]));
  };
  collect();
  auto parts = co_await digests_.partsOf(first, level);
  collect();
  for (auto part : unsure) parts[part] = unsureDigestOf(part, salt);
  co_return KnownDigests(kj::mv(parts));
}

Layout BlockIndex::apply(const Intent& intent, BlockSums before) {
  auto block = intent.block;
  if (intent.kind == Intent::Kind::COMMIT) markCommitted(block, intent.record.at);
  if (intent.kind != Intent::Kind::PUT && intent.kind != Intent::Kind::ERASE) return {};
  for (auto source : intent.sources) markShared(source);
  auto found = find(block);
  bool existed = found != nullptr;
  auto old = kj::mv(found).orDefault(BlockRecord());
  auto record = intent.record;
  auto cleared = intent.cleared | unitRange(unitsUpTo(record.length), unitsUpTo(old.length));
  if (hasTree()) {
    // The sums of a copy are all among the changed ones, and `before` is its base's.
    if (!old.sums) before = groups_.load(block, old, ~cleared & ~intent.changed);
    before.fill(cleared, 0);
    before.set(intent.changed, intent.sums);
    unconverted_ -= existed && !old.sums;
    replaceSums(block, old, record, kj::mv(before));
  } else {
    groups_.change(block, cleared, intent.changed, intent.sums);
  }
  account(block, old, record);
  auto dropped = old.layout.without(record.layout);
  if (old.sums && old.sums->slot != 0) {
    dropped.slots[old.sums->slot] = {};
    sumSlots_.release(old.sums->slot);
  }
  blockCount_ -= existed;
  if (intent.kind == Intent::Kind::PUT) {
    ++blockCount_;
    digests_.toggle(block, record);
    put(block, record);
  } else {
    kv_.erase(kRecordTable, bytesOf(recordKey(block)));
    uncertain_.erase(block);
    dirty_ = true;
  }
  return dropped;
}

void BlockIndex::replaceSums(BlockId block, const BlockRecord& before, BlockRecord& after,
                             BlockSums sums) {
  digests_.toggle(block, before);
  after.sums = sums.entry(after.length);
  if (after.sums->isInline()) {
    sumSlots_.forget(block);
  } else {
    sumSlots_.change(block, kj::mv(sums));
  }
}

void BlockIndex::convert(BlockId block) {
  auto found = find(block);
  KJ_IF_MAYBE(record, found) {
    if (record->sums) return;
    replaceSums(block, {}, *record,
                groups_.load(block, KJ_ASSERT_NONNULL(peek(block)), ~UnitSet()));
    digests_.toggle(block, *record);
    put(block, *record);
    --unconverted_;
  }
}

void BlockIndex::beginConversion() {
  kv_.lmdb().beginConversion();
  unconverted_ = blockCount_;
  dirty_ = true;
}

bool BlockIndex::markCommitted(BlockId block, BlockVersion at) {
  auto found = peek(block);
  KJ_IF_MAYBE(record, found) {
    if (record->at != at || std::exchange(record->committed, true)) return false;
    put(block, *record);
    return true;
  }
  return false;
}

void BlockIndex::markShared(BlockId block) {
  auto before = find(block).orDefault(BlockRecord());
  if (before.shared || before.layout.units().none()) return;
  auto after = before;
  after.shared = true;
  account(block, before, after);
  put(block, after);
}

void BlockIndex::put(BlockId block, const BlockRecord& record) {
  kv_.put(kRecordTable, bytesOf(recordKey(block)), bytesOf(encode(record)));
  dirty_ = true;
  if (record.committed && !record.doubtful) {
    uncertain_.erase(block);
  } else {
    uncertain_.insert(block);
  }
}

void BlockIndex::account(BlockId block, const BlockRecord& before, const BlockRecord& after) {
  const Layout none;
  auto own = [&](const BlockRecord& record) -> int64_t {
    return record.shared || block >= countedBelow_ ? 0 : record.layout.units().count();
  };
  auto units = own(after) - own(before) +
               shared_.change(block, before.shared ? before.layout : none,
                              after.shared ? after.layout : none);
  if (units == 0) return;
  auto& total = held_[block.chain()];
  total += units * kUnitBytes;
  if (total == 0) held_.erase(block.chain());
}

kj::Maybe<ChainBytes> BlockIndex::held() const {
  if (countedBelow_ != kAllCounted) return nullptr;
  return held_;
}

bool BlockIndex::countMore() {
  if (countedBelow_ == kAllCounted) return false;
  auto blocks = list(BlockId(countedBelow_.value - 1), kBlocksCountedAtOnce);
  countedBelow_ =
      blocks.size() < kBlocksCountedAtOnce ? kAllCounted : BlockId(blocks.back().value + 1);
  for (auto block : blocks) {
    auto record = find(block).orDefault(BlockRecord());
    if (!record.shared) account(block, BlockRecord(), record);
  }
  return true;
}

}  // namespace dfs::block
