#include "storaged/block/legacy/lmdb_index.h"

#include <algorithm>

namespace dfs::block {
namespace {

constexpr const char* kConversionKey = "conversion";
constexpr std::array kConvertedTables{kRecordTable, kCountTable, kUserTable};

bool isConverted(KvTable table) {
  return std::find(kConvertedTables.begin(), kConvertedTables.end(), table) !=
         kConvertedTables.end();
}

std::string withTable(KvTable table, Bytes key) {
  return static_cast<char>(table) + stringOf(key);
}

std::string endOfTable(KvTable table) {
  constexpr size_t kBeyondAnyKey = 17;
  return static_cast<char>(table) + std::string(kBeyondAnyKey, '\xff');
}

}  // namespace

class LmdbIndex::MergedCursor final : public KvCursor {
 public:
  MergedCursor(LmdbIndex& index, KvTable table, Bytes key)
      : index_(index), table_(table), fresh_(index.tree_.from(table, key)) {
    auto first = std::max(Key{table, stringOf(key)}, index.converted_);
    old_ = index.lmdb_->from(table, bytesOf(first.bytes));
    settle();
  }

  bool valid() override { return current().valid(); }
  Bytes key() override { return current().key(); }
  Bytes value() override { return current().value(); }
  void next() override {
    if (!isOld_ && old_->valid() && old_->key() == fresh_->key()) old_->next();
    current().next();
    settle();
  }

 private:
  KvCursor& current() { return isOld_ ? *old_ : *fresh_; }
  void settle() {
    if (old_->valid() && Key{table_, stringOf(old_->key())} == index_.converted_) old_->next();
    if (auto end =
            old_->valid() ? index_.endOfErasedRun(withTable(table_, old_->key())) : std::nullopt)
      old_ = index_.lmdb_->from(table_, bytesOf(end->substr(1)));
    isOld_ = old_->valid() && (!fresh_->valid() || stringOf(old_->key()) < stringOf(fresh_->key()));
  }

  LmdbIndex& index_;
  const KvTable table_;
  kj::Own<KvCursor> fresh_, old_;
  bool isOld_ = false;
};

bool LmdbIndex::isBeingConvertedInto(Kv& tree) {
  return tree.get(kMetaTable, bytesOf(kConversionKey)) != nullptr;
}

LmdbIndex::LmdbIndex(kj::Own<Kv> lmdb, Kv& tree) : lmdb_(kj::mv(lmdb)), tree_(tree) {
  auto position = tree_.get(kMetaTable, bytesOf(kConversionKey));
  KJ_IF_MAYBE(bytes, position) {
    stage_ = IndexStage::CONVERTING;
    converted_ = {KvTable{bytes->front()}, stringOf(bytes->slice(1, bytes->size()))};
  }
  KJ_REQUIRE(
      stage_ == IndexStage::LMDB || lmdb_->from(kMetaTable, {})->valid(),
      "the file index/data.mdb was lost during its conversion. This store is left as it is. Its "
      "data is on the other "
      "members of its chains: move the data directory away and start the daemon on an empty one");
}

Kv& LmdbIndex::writable(KvTable table) {
  bool isLmdb = table == kSumTable ||
                (stage_ == IndexStage::LMDB && table != kFreeTable && table != kDigestTable);
  return isLmdb ? *lmdb_ : tree_;
}

std::optional<std::string> LmdbIndex::endOfErasedRun(const std::string& key) {
  auto run = tree_.from(kErasedTable, bytesOf(key + '\0'));
  if (!run->valid() || stringOf(run->value()) > key) return std::nullopt;
  return stringOf(run->key());
}

bool LmdbIndex::mayBeInLmdb(KvTable table, Bytes key) {
  return stage_ == IndexStage::CONVERTING && isConverted(table) &&
         converted_ < Key{table, stringOf(key)} && !endOfErasedRun(withTable(table, key));
}

bool LmdbIndex::eraseFromLmdb(KvTable table, Bytes key) {
  // It joins the runs on both sides, so that a cursor passes any number of erased keys in one step.
  auto at = lmdb_->from(table, key);
  if (!at->valid() || at->key() != key) return false;
  at->next();
  auto next = at->valid() ? withTable(table, at->key()) : endOfTable(table);
  auto own = withTable(table, key);
  auto first = tree_.get(kErasedTable, bytesOf(own)).map(stringOf).orDefault(own);
  auto end = endOfErasedRun(next).value_or(next);
  tree_.erase(kErasedTable, bytesOf(own));
  tree_.put(kErasedTable, bytesOf(end), bytesOf(first));
  return true;
}

kj::Maybe<Bytes> LmdbIndex::get(KvTable table, Bytes key) {
  auto found = writable(table).get(table, key);
  return found == nullptr && mayBeInLmdb(table, key) ? lmdb_->get(table, key) : found;
}

kj::Own<KvCursor> LmdbIndex::from(KvTable table, Bytes key) {
  if (stage_ == IndexStage::CONVERTING && isConverted(table) && table >= converted_.table)
    return kj::heap<MergedCursor>(*this, table, key);
  return writable(table).from(table, key);
}

bool LmdbIndex::erase(KvTable table, Bytes key) {
  bool isInLmdb = mayBeInLmdb(table, key) && eraseFromLmdb(table, key);
  return writable(table).erase(table, key) || isInLmdb;
}

std::optional<std::pair<std::string, std::string>> LmdbIndex::erasedRunsFrom(KvTable table,
                                                                             Bytes key) const {
  if (stage_ != IndexStage::CONVERTING || !isConverted(table)) return std::nullopt;
  return std::pair(withTable(table, key), endOfTable(table));
}

void LmdbIndex::beginConversion() {
  stage_ = IndexStage::CONVERTING;
  savePosition();
}

std::optional<LmdbIndex::Key> LmdbIndex::nextToConvert() {
  for (auto table : kConvertedTables) {
    if (table < converted_.table) continue;
    auto first =
        table == converted_.table && !converted_.bytes.empty() ? converted_.bytes + '\0' : "";
    auto cursor = lmdb_->from(table, bytesOf(first));
    if (cursor->valid()) return Key{table, stringOf(cursor->key())};
  }
  return std::nullopt;
}

void LmdbIndex::convert(const Key& key) {
  auto value = get(key.table, bytesOf(key.bytes));
  KJ_IF_MAYBE(bytes, value) tree_.put(key.table, bytesOf(key.bytes), *bytes);
  tree_.erase(kErasedTable, bytesOf(withTable(key.table, bytesOf(key.bytes))));
  converted_ = key;
  savePosition();
}

void LmdbIndex::savePosition() {
  tree_.put(kMetaTable, bytesOf(kConversionKey),
            bytesOf(withTable(converted_.table, bytesOf(converted_.bytes))));
}

void LmdbIndex::endConversion() {
  stage_ = IndexStage::TREE;
  for (auto table : kConvertedTables) tree_.erase(kErasedTable, bytesOf(endOfTable(table)));
  tree_.erase(kMetaTable, bytesOf(kConversionKey));
}

}  // namespace dfs::block
