#include "nameserver/meta/record_cache.h"

namespace dfs::meta {

InodeId readFirstParent(KvReader& kv, InodeId ino) {
  auto prefix = key(ino.value);
  auto link = kv.from(kvTable(Table::LINK), prefix);
  return link->hasPrefix(prefix) ? InodeId(keyNumber(link->key(), 1)) : InodeId();
}

kj::Maybe<Bytes> RecordCache::get(Table table, Bytes key) {
  auto id = idOf(table, key);
  if (id.numbers == 0) return kv_.get(kvTable(table), key);
  auto& slot = slotOf(id);
  if (slot.id == id) {
    if (!slot.present) return nullptr;
    slot.lentIn = generation_;
    return Bytes(slot.value.data(), slot.value.size());
  }
  auto value = kv_.get(kvTable(table), key);
  if (slot.lentIn != generation_) keep(id, value);
  return value;
}

void RecordCache::put(Table table, Bytes key, const RecordBytes& value) {
  auto id = beginWrite(table, key);
  Bytes bytes(value.data(), value.size());
  kv_.put(kvTable(table), key, bytes);
  keep(id, bytes);
}

bool RecordCache::erase(Table table, Bytes key) {
  auto id = beginWrite(table, key);
  bool erased = kv_.erase(kvTable(table), key);
  keep(id, nullptr);
  return erased;
}

InodeId RecordCache::firstParent(InodeId ino) {
  auto& slot = parentSlotOf(ino);
  if (slot.of != ino) slot = {ino, readFirstParent(kv_, ino)};
  return slot.directory;
}

RecordCache::Id RecordCache::idOf(Table table, Bytes key) {
  if (key.size() == sizeof(Key<1>)) return {keyNumber(key, 0), 0, table, 1};
  if (key.size() == sizeof(Key<2>)) return {keyNumber(key, 0), keyNumber(key, 1), table, 2};
  return {};
}

RecordCache::Slot& RecordCache::slotOf(const Id& id) {
  constexpr uint64_t kMultiplier = 0x9e3779b97f4a7c15;  // Fibonacci hashing
  uint64_t hash = static_cast<uint64_t>(id.table) + 1;
  for (auto number : {id.first, id.second}) hash = hash * kMultiplier + number;
  return slots_[hash * kMultiplier >> (64 - kSlotBits)];
}

void RecordCache::keep(const Id& id, const kj::Maybe<Bytes>& value) {
  if (id.numbers == 0) return;
  auto& slot = slotOf(id);
  auto bytes = value.orDefault(Bytes());
  slot.id = {};
  if (bytes.size() > kValueBytesMax) return;
  slot.value.assign(bytes.begin(), bytes.end());
  slot.present = value != nullptr;
  slot.id = id;
}

RecordCache::Id RecordCache::beginWrite(Table table, Bytes key) {
  // The key may lie in bytes that end with the write, so it is read first.
  ++generation_;
  if (table == Table::LINK) parentSlotOf(InodeId(keyNumber(key, 0))) = {};
  return idOf(table, key);
}

}  // namespace dfs::meta
