#include "nameserver/meta/snapshots/snapshot_holds.h"

#include "nameserver/meta/features.h"
#include "nameserver/meta/record_bytes.h"

namespace dfs::meta {
namespace {

RecordBytes encodeHolder(SnapshotOwner owner) {
  return Writer().u32(owner.uid).u8(owner.admin).done();
}

SnapshotOwner decodeHolder(Bytes value) {
  Reader r(value);
  return r.endWith(SnapshotOwner{r.u32(), r.u8() != 0});
}

Key<3> pinKey(PinId pin) {
  return key(SnapshotKey::PIN, pin.first, pin.second);
}

}  // namespace

bool supportsHolds(Store& store) {
  return store.supports(Feature::SNAPSHOT_HOLDS);
}

std::optional<SnapshotOwner> holdOn(Store& store, uint64_t snapshot) {
  KJ_IF_MAYBE(value, store.get(Table::SNAPSHOT, key(SnapshotKey::HOLD, snapshot))) {
    return decodeHolder(*value);
  }
  return std::nullopt;
}

std::vector<uint64_t> heldSnapshots(Store& store) {
  std::vector<uint64_t> ids;
  auto prefix = key(SnapshotKey::HOLD);
  for (auto at = store.from(Table::SNAPSHOT, prefix); hasPrefix(*at, prefix); at->next())
    ids.push_back(keyNumber(at->key(), 1));
  return ids;
}

Pins pinsOn(Store& store, uint64_t snapshot) {
  Pins pins;
  for (auto at = store.from(Table::SNAPSHOT, key(SnapshotKey::PIN, snapshot));
       hasPrefix(*at, key(SnapshotKey::PIN)); at->next()) {
    PinId pin(keyNumber(at->key(), 1), keyNumber(at->key(), 2));
    if (snapshot != 0 && pin.first != snapshot) break;
    pins.emplace(pin, decodeHolder(at->value()));
  }
  return pins;
}

bool hasPin(Store& store, PinId pin) {
  return store.has(Table::SNAPSHOT, pinKey(pin));
}

bool isHeldOrPinned(Store& store, uint64_t snapshot) {
  return holdOn(store, snapshot) || !pinsOn(store, snapshot).empty();
}

void putHold(Store& store, uint64_t snapshot, SnapshotOwner owner) {
  store.put(Table::SNAPSHOT, key(SnapshotKey::HOLD, snapshot), encodeHolder(owner));
}

void eraseHold(Store& store, uint64_t snapshot) {
  store.eraseIfThere(Table::SNAPSHOT, key(SnapshotKey::HOLD, snapshot));
}

void putPin(Store& store, PinId pin, SnapshotOwner owner) {
  store.put(Table::SNAPSHOT, pinKey(pin), encodeHolder(owner));
}

void erasePin(Store& store, PinId pin) {
  store.eraseIfThere(Table::SNAPSHOT, pinKey(pin));
}

}  // namespace dfs::meta
