#include "nameserver/backup/scanned_kv.h"

#include "nameserver/meta/store.h"

namespace dfs {
namespace {

size_t weightOf(const KvRecord& record) {
  return sizeof record + record.key.size() + (record.value ? record.value->size() : 0);
}

}  // namespace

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

std::vector<KvRecord> KvScan::next(size_t bytes) {
  KJ_REQUIRE(changeBytes_ <= kChangeBytesMax,
             "the metadata changes faster than its backup is written: use a faster disk");
  std::vector<KvRecord> records;
  size_t taken = 0;
  for (; !changes_.empty() && taken < bytes; changes_.pop_front())
    taken += weightOf(records.emplace_back(kj::mv(changes_.front())));
  changeBytes_ -= taken;
  while (taken < bytes && !ended()) {
    auto cursor = kv_.from(static_cast<KvTable>(table_), meta::bytesOf(key_));
    for (; cursor->valid() && taken < bytes; cursor->next()) {
      records.push_back({table_, meta::textOf(cursor->key()), meta::textOf(cursor->value())});
      taken += weightOf(records.back());
    }
    key_ = cursor->valid() ? meta::textOf(cursor->key()) : "";
    if (!cursor->valid()) ++table_;
  }
  return records;
}

}  // namespace dfs
