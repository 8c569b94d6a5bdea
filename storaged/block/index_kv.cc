#include "storaged/block/index_kv.h"

#include "storaged/block/identity.h"

namespace dfs::block {
namespace {

constexpr const char* kIndexDirectory = "index";
constexpr const char* kConversionKey = "conversion";
constexpr uint64_t kTurnMs = 10;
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

class IndexKv::Backing final : public KvBacking {
 public:
  explicit Backing(IndexKv& index) : index_(index) {}

  kj::Maybe<Bytes> get(uint8_t table, Bytes key) override { return index_.tree_->get(table, key); }
  kj::Own<KvCursor> from(uint8_t table, Bytes key) override {
    return index_.tree_->from(table, key);
  }
  kj::Promise<Errno> commit(const KvDelta& delta) override { return index_.commitTree(delta); }
  void renew() override { index_.tree_->renew(); }

 private:
  IndexKv& index_;
};

class IndexKv::MergedCursor final : public KvCursor {
 public:
  MergedCursor(IndexKv& index, KvTable table, Bytes key)
      : index_(index), table_(table), fresh_(index.treeKv_->from(table, key)) {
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

  IndexKv& index_;
  const KvTable table_;
  kj::Own<KvCursor> fresh_, old_;
  bool isOld_ = false;
};

IndexKv::IndexKv(Env& env, DamageListener& listener,
                 kj::Function<kj::Promise<Errno>()> beforeTreeCommit)
    : env_(env),
      listener_(listener),
      beforeTreeCommit_(kj::mv(beforeTreeCommit)),
      tree_(kj::heap<BTree>(env, listener)),
      treeKv_(newOverlayKv(kj::heap<Backing>(*this))) {}

Task<void> IndexKv::open(bool mayBeNew) {
  co_await verifyIdentity();
  identityNamesTree_ = co_await identityNamesTree(env_);
  bool found = false;
  if (identityNamesTree_) found = co_await tree_->open();
  if (identityNamesTree_ && !found) {
    KJ_REQUIRE(
        mayBeNew,
        "both files of the block index are lost or damaged. This store is left as it is. Its data "
        "is on the other "
        "members of its chains: move the data directory away and start the daemon on an empty one");
    auto err = co_await env_.disk.removeKv(kIndexDirectory);
    if (err == Errno::OK) err = co_await nameIndexInIdentity(env_, false);
    KJ_REQUIRE(err == Errno::OK, "the store cannot begin a new index", nameOf(err));
    identityNamesTree_ = false;
  }
  if (found) {
    stage_ = Stage::TREE;
    auto position = treeKv_->get(kMetaTable, bytesOf(kConversionKey));
    KJ_IF_MAYBE(bytes, position) {
      stage_ = Stage::CONVERTING;
      converted_ = {KvTable{bytes->front()}, stringOf(bytes->slice(1, bytes->size()))};
    }
  }
  if (stage_ == Stage::TREE) {
    (void)co_await env_.disk.removeKv(kIndexDirectory);  // or at the next start
    co_return;
  }
  lmdb_ = co_await env_.disk.openKv(kIndexDirectory);
  KJ_REQUIRE(
      stage_ == Stage::LMDB || lmdb_->from(kMetaTable, {})->valid(),
      "the file index/data.mdb was lost during its conversion. This store is left as it is. Its "
      "data is on the other "
      "members of its chains: move the data directory away and start the daemon on an empty one");
}

Task<void> IndexKv::verifyIdentity() {
  auto turn = co_await identity_.alone();
  bool wasDamaged = co_await repairIdentity(env_);
  if (wasDamaged)
    listener_.survived("the file `identity` or its copy was damaged, and was restored");
}

Kv& IndexKv::writable(KvTable table) {
  bool isLmdb =
      table == kSumTable || (stage_ == Stage::LMDB && table != kFreeTable && table != kDigestTable);
  return isLmdb ? *lmdb_ : *treeKv_;
}

std::optional<std::string> IndexKv::endOfErasedRun(const std::string& key) {
  auto run = treeKv_->from(kErasedTable, bytesOf(key + '\0'));
  if (!run->valid() || stringOf(run->value()) > key) return std::nullopt;
  return stringOf(run->key());
}

bool IndexKv::mayBeInLmdb(KvTable table, Bytes key) {
  return stage_ == Stage::CONVERTING && isConverted(table) &&
         converted_ < Key{table, stringOf(key)} && !endOfErasedRun(withTable(table, key));
}

bool IndexKv::eraseFromLmdb(KvTable table, Bytes key) {
  // It joins the runs on both sides, so that a cursor passes any number of erased keys in one step.
  auto at = lmdb_->from(table, key);
  if (!at->valid() || at->key() != key) return false;
  at->next();
  auto next = at->valid() ? withTable(table, at->key()) : endOfTable(table);
  auto own = withTable(table, key);
  auto first = treeKv_->get(kErasedTable, bytesOf(own)).map(stringOf).orDefault(own);
  auto end = endOfErasedRun(next).value_or(next);
  treeKv_->erase(kErasedTable, bytesOf(own));
  treeKv_->put(kErasedTable, bytesOf(end), bytesOf(first));
  return true;
}

kj::Maybe<Bytes> IndexKv::get(KvTable table, Bytes key) {
  auto found = writable(table).get(table, key);
  return found == nullptr && mayBeInLmdb(table, key) ? lmdb_->get(table, key) : found;
}

kj::Own<KvCursor> IndexKv::from(KvTable table, Bytes key) {
  if (stage_ == Stage::CONVERTING && isConverted(table) && table >= converted_.table)
    return kj::heap<MergedCursor>(*this, table, key);
  return writable(table).from(table, key);
}

bool IndexKv::erase(KvTable table, Bytes key) {
  bool isInLmdb = mayBeInLmdb(table, key) && eraseFromLmdb(table, key);
  return writable(table).erase(table, key) || isInLmdb;
}

kj::Promise<Errno> IndexKv::commit() {
  commitEndsLmdb_ = stage_ == Stage::TREE && lmdb_.get() != nullptr;
  committing_ = &writable(kRecordTable);
  committingBytes_ = uncommittedBytes();
  return noteOutcome(committing_->commit());
}

kj::Promise<Errno> IndexKv::noteOutcome(kj::Promise<Errno> committed) {
  return committed.then([this](Errno err) {
    if (err == Errno::OK) committingBytes_ = 0;
    return err;
  });
}

Task<Errno> IndexKv::commitTree(const KvDelta& delta) {
  // If a later step fails, the same changes are applied once more.
  auto err = co_await beforeTreeCommit_();
  if (err == Errno::OK) err = co_await tree_->commit(delta);
  if (err == Errno::OK && !identityNamesTree_) {
    auto turn = co_await identity_.alone();
    err = co_await nameIndexInIdentity(env_, true);
  }
  if (err != Errno::OK) co_return err;
  identityNamesTree_ = true;
  if (!commitEndsLmdb_) co_return Errno::OK;
  lmdb_ = nullptr;
  (void)co_await env_.disk.removeKv(kIndexDirectory);  // or at the next start
  co_return Errno::OK;
}

bool IndexKv::isTurnOver() {
  auto nowMs = env_.clock.bootMs();
  if (std::exchange(turn_, env_.clock.timer().now()) != turn_) turnSeenMs_ = nowMs;
  return nowMs >= turnSeenMs_ + kTurnMs;
}

kj::Promise<void> IndexKv::prefetch(KvTable table, const std::string& first,
                                    const std::string& last, size_t entriesMax) {
  if (isTurnOver()) return prefetchLater(table, first, last, entriesMax);
  auto fetched =
      tree_->prefetch(static_cast<uint8_t>(table), bytesOf(first), bytesOf(last), entriesMax);
  if (stage_ != Stage::CONVERTING || !isConverted(table)) return fetched;
  return fetched.then([this, table, key = withTable(table, bytesOf(first))]() {
    return prefetch(kErasedTable, key, endOfTable(table), 2);
  });
}

Task<void> IndexKv::prefetchLater(KvTable table, std::string first, std::string last,
                                  size_t entriesMax) {
  co_await env_.clock.timer().afterDelay(kj::MICROSECONDS);
  co_await prefetch(table, first, last, entriesMax);
}

void IndexKv::beginConversion() {
  stage_ = Stage::CONVERTING;
  savePosition();
}

std::optional<IndexKv::Key> IndexKv::nextToConvert() {
  for (auto table : kConvertedTables) {
    if (table < converted_.table) continue;
    auto first =
        table == converted_.table && !converted_.bytes.empty() ? converted_.bytes + '\0' : "";
    auto cursor = lmdb_->from(table, bytesOf(first));
    if (cursor->valid()) return Key{table, stringOf(cursor->key())};
  }
  return std::nullopt;
}

void IndexKv::convert(const Key& key) {
  auto value = get(key.table, bytesOf(key.bytes));
  KJ_IF_MAYBE(bytes, value) treeKv_->put(key.table, bytesOf(key.bytes), *bytes);
  treeKv_->erase(kErasedTable, bytesOf(withTable(key.table, bytesOf(key.bytes))));
  converted_ = key;
  savePosition();
}

void IndexKv::savePosition() {
  treeKv_->put(kMetaTable, bytesOf(kConversionKey),
               bytesOf(withTable(converted_.table, bytesOf(converted_.bytes))));
}

void IndexKv::endConversion() {
  stage_ = Stage::TREE;
  for (auto table : kConvertedTables) treeKv_->erase(kErasedTable, bytesOf(endOfTable(table)));
  treeKv_->erase(kMetaTable, bytesOf(kConversionKey));
}

}  // namespace dfs::block
