#include "nameserver/meta/snapshots/changed_records.h"

namespace dfs::meta {

ChangedRecords::ChangedRecords(Store& store, uint64_t one, uint64_t other, const RecordId& from)
    : store_(store) {
  // Owners include the snapshots of other directories, and removed ones.
  for (auto owner = std::min(one, other);; ++owner) {
    auto at = store_.from(Table::SNAPSHOT, key(SnapshotKey::OWNED, owner));
    if (!hasPrefix(*at, key(SnapshotKey::OWNED))) return;
    owner = keyNumber(at->key(), 1);
    if (owner >= std::max(one, other)) return;
    seek(owner, from);
  }
}

void ChangedRecords::seek(uint64_t owner, const RecordId& from) {
  auto at = store_.from(Table::SNAPSHOT,
                        key(SnapshotKey::OWNED, owner, from.ino.value, from.table, from.second));
  if (!hasPrefix(*at, key(SnapshotKey::OWNED, owner))) return;
  auto k = at->key();
  Position position(InodeId(keyNumber(k, 2)), static_cast<Table>(keyNumber(k, 3)), keyNumber(k, 4));
  heads_.emplace(position, owner);
}

std::optional<RecordId> ChangedRecords::next(const RecordId& from) {
  while (!heads_.empty()) {
    auto [position, owner] = *heads_.begin();
    auto [ino, table, second] = position;
    if (!(position < Position(from.ino, from.table, from.second)))
      return RecordId{ino, table, second};
    heads_.erase(heads_.begin());
    seek(owner, from);
  }
  return std::nullopt;
}

}  // namespace dfs::meta
