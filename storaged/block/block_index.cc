#include "storaged/block/block_index.h"

namespace dfs::block {
namespace {

constexpr const char* kMetaKey = "meta";
constexpr const char* kSurveyKey = "survey";
constexpr const char* kUsageKey = "usage";
constexpr uint32_t kBlocksCountedAtOnce = 256;

}  // namespace

kj::Maybe<Meta> BlockIndex::load() {
  auto stored = kv_->get(kMetaTable, bytesOf(kMetaKey));
  if (stored == nullptr) return nullptr;
  auto meta = decodeMeta(KJ_ASSERT_NONNULL(stored));
  finalized_ = meta.finalized;
  auto usage = kv_->get(kMetaTable, bytesOf(kUsageKey)).map(decodeUsage).orDefault(Usage());
  if (usage.log == meta.log) {
    held_ = kj::mv(usage.held);
    countedBelow_ = meta.countedBelow;
  }
  survey();
  return kj::mv(meta);
}

void BlockIndex::survey() {
  auto stored = kv_->get(kMetaTable, bytesOf(kSurveyKey));
  KJ_IF_MAYBE(bytes, stored) {
    auto known = decodeSurvey(*bytes);
    blockCount_ = known.blocks;
    pool_.wereUsed(known.ends);
    uncertain_.insert(known.uncertain.begin(), known.uncertain.end());
    return;
  }
  for (auto c = kv_->from(kRecordTable, bytesOf(recordKey(BlockId()))); c->valid(); c->next()) {
    auto record = decodeRecord(c->value());
    pool_.wereUsed(record.layout);
    ++blockCount_;
    if (!record.committed || record.doubtful) uncertain_.insert(blockOfKey(c->key()));
  }
}

kj::Promise<Errno> BlockIndex::commit(Meta meta) {
  meta.countedBelow = countedBelow_;
  meta.finalized = finalized_;
  bool keepsUsage = meta.format > kSingleSlotFormat || countedBelow_ == kAllCounted;
  kv_->put(kMetaTable, bytesOf(kMetaKey), bytesOf(encode(meta)));
  kv_->put(kMetaTable, bytesOf(kSurveyKey),
           bytesOf(encode(Survey{blockCount_, pool_.ends(), uncertain()})));
  kv_->put(kMetaTable, bytesOf(kUsageKey),
           bytesOf(encode(keepsUsage ? Usage{meta.log, held_} : Usage())));
  dirty_ = false;
  return kv_->commit();
}

kj::Maybe<BlockRecord> BlockIndex::peek(BlockId block) {
  return kv_->get(kRecordTable, bytesOf(recordKey(block))).map(decodeRecord);
}

kj::Maybe<BlockRecord> BlockIndex::find(BlockId block) {
  auto found = peek(block);
  KJ_IF_MAYBE(record, found) {
    if (std::exchange(record->exact, true)) return found;
    auto& units = record->layout.slots.begin()->second;
    units = sums_.where(block, units, occupiesDisk);
  }
  return found;
}

std::vector<BlockId> BlockIndex::list(BlockId above, uint32_t blocksMax) {
  std::vector<BlockId> all;
  auto c = kv_->from(kRecordTable, bytesOf(recordKey(BlockId(above.value + 1))));
  for (; c->valid() && all.size() < blocksMax; c->next()) all.push_back(blockOfKey(c->key()));
  return all;
}

Layout BlockIndex::apply(const Intent& intent) {
  auto block = intent.block;
  if (intent.kind == Intent::Kind::COMMIT) markCommitted(block, intent.record.at);
  if (intent.kind != Intent::Kind::PUT && intent.kind != Intent::Kind::ERASE) return {};
  for (auto source : intent.sources) markShared(source);
  auto found = find(block);
  blockCount_ -= found != nullptr;
  auto before = kj::mv(found).orDefault(BlockRecord());
  auto beyondEnd = unitRange(unitsUpTo(intent.record.length), unitsUpTo(before.length));
  sums_.change(block, intent.cleared | beyondEnd, intent.changed, intent.sums);
  account(block, before, intent.record);
  if (intent.kind == Intent::Kind::PUT) {
    ++blockCount_;
    put(block, intent.record);
  } else {
    kv_->erase(kRecordTable, bytesOf(recordKey(block)));
    uncertain_.erase(block);
    dirty_ = true;
  }
  return before.layout.without(intent.record.layout);
}

bool BlockIndex::markCommitted(BlockId block, BlockVersion at) {
  auto found = peek(block);
  KJ_IF_MAYBE(record, found) {
    if (record->at != at || std::exchange(record->committed, true)) return false;
    put(block, kj::mv(*record));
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
  put(block, kj::mv(after));
}

void BlockIndex::put(BlockId block, BlockRecord record) {
  finalized_ = finalized_ || !record.fitsOneSlot();
  if (!finalized_ && !record.isDense()) record.exact = false;
  kv_->put(kRecordTable, bytesOf(recordKey(block)), bytesOf(encode(record)));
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
