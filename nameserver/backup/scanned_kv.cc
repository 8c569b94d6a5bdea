#include "nameserver/backup/scanned_kv.h"

#include "nameserver/meta/store.h"

namespace dfs {
namespace {

constexpr size_t kRecordsPerClockReading = 16;

size_t weightOf(const KvRecord& record) {
  return sizeof record + record.key.size() + (record.value ? record.value->size() : 0);
}

}  // namespace

KvRecord KvRecord::of(KvTable table, Bytes key, kj::Maybe<Bytes> value) {
  KvRecord record{static_cast<uint8_t>(table), meta::textOf(key), {}};
  KJ_IF_MAYBE(bytes, value) record.value = meta::textOf(*bytes);
  return record;
}

void ScannedKv::put(KvTable table, Bytes key, Bytes value) {
  for (auto scan : scans_) scan->changed(table, key, value);
  if (observer_) observer_(table, key, value);
  ForwardingKv::put(table, key, value);
}

bool ScannedKv::erase(KvTable table, Bytes key) {
  for (auto scan : scans_) scan->changed(table, key, nullptr);
  if (observer_) observer_(table, key, nullptr);
  return ForwardingKv::erase(table, key);
}

kj::Own<void> ScannedKv::observe(Observer observer) {
  KJ_REQUIRE(!observer_, "the metadata has an observer already");
  observer_ = kj::mv(observer);
  return kj::heap(kj::defer([this]() { observer_ = nullptr; }));
}

KvScan::KvScan(ScannedKv& kv) : kv_(kv) {
  kv_.scans_.push_back(this);
}

KvScan::~KvScan() {
  std::erase(kv_.scans_, this);
}

void KvScan::changed(KvTable table, Bytes key, kj::Maybe<Bytes> value) {
  if (ended() || changeBytes_ > kChangeBytesMax) return;
  KvRecord record{static_cast<uint8_t>(table), meta::textOf(key), {}};
  if (std::tie(record.table, record.key) >= std::tie(table_, key_)) return;
  KJ_IF_MAYBE(bytes, value) record.value = meta::textOf(*bytes);
  changeBytes_ += weightOf(record);
  changes_.push_back(kj::mv(record));
  if (changeBytes_ > kChangeBytesMax) changes_.clear();
}

void KvScan::visit(size_t bytes, RecordSink take, kj::FunctionParam<bool()> isLate) {
  KJ_REQUIRE(changeBytes_ <= kChangeBytesMax,
             "the metadata changes faster than its backup is written: use a faster disk");
  size_t taken = 0;
  for (; !changes_.empty() && taken < bytes; changes_.pop_front()) {
    auto& change = changes_.front();
    kj::Maybe<Bytes> value;
    if (change.value) value = meta::bytesOf(*change.value);
    take(KvTable(change.table), meta::bytesOf(change.key), value);
    taken += weightOf(change);
  }
  changeBytes_ -= taken;
  for (size_t count = 0; taken < bytes && !ended(); ++table_) {
    auto table = static_cast<KvTable>(table_);
    for (auto cursor = kv_.from(table, meta::bytesOf(key_)); cursor->valid(); cursor->next()) {
      auto key = cursor->key();
      if (taken >= bytes || (++count % kRecordsPerClockReading == 0 && isLate())) {
        key_ = meta::textOf(key);
        return;
      }
      auto value = cursor->value();
      take(table, key, value);
      taken += sizeof(KvRecord) + key.size() + value.size();
    }
    key_.clear();
  }
}

}  // namespace dfs
