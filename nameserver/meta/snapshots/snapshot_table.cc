#include "nameserver/meta/snapshots/snapshot_table.h"

#include "common/base/limits.h"
#include "common/cluster/moment.h"
#include "nameserver/meta/record_bytes.h"

namespace dfs::meta {
namespace {

void putSnapshot(Store& store, const SnapshotRecord& snapshot) {
  store.put(Table::SNAPSHOT, key(SnapshotKey::RECORD, ~snapshot.id), snapshot.encode());
}

template <typename Change> void changeSnapshotSums(Store& store, Change change) {
  auto sums = snapshotSums(store);
  change(sums);
  store.put(Table::SNAPSHOT, key(SnapshotKey::SUMS), sums.encode());
}

std::vector<SnapshotRecord> snapshotsBy(Store& store, SnapshotKey index, InodeId directory) {
  std::vector<SnapshotRecord> all;
  auto prefix = key(index, directory.value);
  for (auto at = store.from(Table::SNAPSHOT, prefix); hasPrefix(*at, prefix); at->next())
    all.push_back(findSnapshot(store, ~keyNumber(at->key(), 2)).value());
  return all;
}

Key<3> adoptionKey(const SnapshotRecord& snapshot) {
  return key(SnapshotKey::ADOPTED, snapshot.home.value, ~snapshot.id);
}

}  // namespace

// --- records ---

RecordBytes SnapshotRecord::encode() const {
  Writer w;
  w.u64(directory.value).u64(home.value).text(path).text(name).time(created);
  w.u32(owner.uid).u8(owner.admin).u64(token).u32(everySec);
  return w.u64(size.bytes).u64(size.inodes).u64(heldBytes).done();
}

SnapshotRecord SnapshotRecord::decode(uint64_t id, Bytes value) {
  Reader r(value);
  return r.endWith(SnapshotRecord{.id = id,
                                  .directory = InodeId(r.u64()),
                                  .home = InodeId(r.u64()),
                                  .path = r.text(),
                                  .name = r.text(),
                                  .created = r.time(),
                                  .owner = {r.u32(), r.u8() != 0},
                                  .token = r.u64(),
                                  .everySec = r.u32(),
                                  .size = {r.u64(), r.u64()},
                                  .heldBytes = r.u64()});
}

RecordBytes ScheduleRecord::encode() const {
  return Writer().u32(keep).u32(owner.uid).u8(owner.admin).u64(lastSec).done();
}

ScheduleRecord ScheduleRecord::decode(Bytes k, Bytes value) {
  Reader r(value);
  return r.endWith(ScheduleRecord{.directory = InodeId(keyNumber(k, 1)),
                                  .everySec = static_cast<uint32_t>(keyNumber(k, 2)),
                                  .keep = r.u32(),
                                  .owner = {r.u32(), r.u8() != 0},
                                  .lastSec = r.u64()});
}

RecordBytes SnapshotSums::encode() const {
  return Writer().u64(lastId).u64(count).u64(heldBytes).done();
}

SnapshotSums SnapshotSums::decode(Bytes value) {
  Reader r(value);
  return r.endWith(SnapshotSums{r.u64(), r.u64(), r.u64()});
}

// --- snapshots ---

SnapshotSums snapshotSums(Store& store) {
  return store.read<SnapshotSums>(Table::SNAPSHOT, key(SnapshotKey::SUMS));
}

std::optional<SnapshotRecord> findSnapshot(Store& store, uint64_t id) {
  KJ_IF_MAYBE(value, store.get(Table::SNAPSHOT, key(SnapshotKey::RECORD, ~id))) {
    return SnapshotRecord::decode(id, *value);
  }
  return std::nullopt;
}

uint64_t newestSnapshot(Store& store, uint64_t atMost) {
  auto at = store.from(Table::SNAPSHOT, key(SnapshotKey::RECORD, ~atMost));
  return hasPrefix(*at, key(SnapshotKey::RECORD)) ? ~keyNumber(at->key(), 1) : 0;
}

uint64_t newestSnapshotOn(Store& store, InodeId directory, uint64_t atMost) {
  auto at = store.from(Table::SNAPSHOT, key(SnapshotKey::OF_DIRECTORY, directory.value, ~atMost));
  bool found = hasPrefix(*at, key(SnapshotKey::OF_DIRECTORY, directory.value));
  return found ? ~keyNumber(at->key(), 2) : 0;
}

std::vector<SnapshotRecord> snapshotsOn(Store& store, InodeId directory) {
  return snapshotsBy(store, SnapshotKey::OF_DIRECTORY, directory);
}

uint64_t uncollectedSnapshot(Store& store) {
  auto at = store.from(Table::SNAPSHOT, key(SnapshotKey::REMOVED));
  return hasPrefix(*at, key(SnapshotKey::REMOVED)) ? keyNumber(at->key(), 1) : 0;
}

uint64_t addSnapshot(Store& store, SnapshotRecord snapshot) {
  changeSnapshotSums(store, [&](SnapshotSums& sums) {
    auto firstOfGeneration = firstAfter(store.history().leap, kVersionBits);  // N6
    snapshot.id = sums.lastId = kj::max(sums.lastId, firstOfGeneration) + 1;
    sums.count += 1;
  });
  putSnapshot(store, snapshot);
  store.put(Table::SNAPSHOT, key(SnapshotKey::OF_DIRECTORY, snapshot.directory.value, ~snapshot.id),
            encodeMark());
  store.snapshotCache().clear();
  return snapshot.id;
}

void removeSnapshot(Store& store, const SnapshotRecord& snapshot) {
  store.erase(Table::SNAPSHOT, key(SnapshotKey::RECORD, ~snapshot.id));
  store.erase(Table::SNAPSHOT,
              key(SnapshotKey::OF_DIRECTORY, snapshot.directory.value, ~snapshot.id));
  store.eraseIfThere(Table::SNAPSHOT, adoptionKey(snapshot));
  store.eraseIfThere(Table::SNAPSHOT, key(SnapshotKey::PATH_PERMISSIONS, snapshot.id));
  store.put(Table::SNAPSHOT, key(SnapshotKey::REMOVED, snapshot.id), encodeMark());
  changeSnapshotSums(store, [](SnapshotSums& sums) { sums.count -= 1; });
  store.snapshotCache().clear();
}

void addHeldBytes(Store& store, uint64_t id, int64_t bytes) {
  changeSnapshotSums(store, [bytes](SnapshotSums& sums) { sums.heldBytes += bytes; });
  if (auto snapshot = findSnapshot(store, id)) {
    snapshot->heldBytes += bytes;
    putSnapshot(store, *snapshot);
  }
}

void adoptSnapshots(Store& store, InodeId removed, InodeId parent, Bytes name) {
  for (auto& schedule : schedulesOn(store, removed)) {
    schedule.keep = 0;
    putSchedule(store, schedule);
  }
  for (auto index : {SnapshotKey::OF_DIRECTORY, SnapshotKey::ADOPTED}) {
    for (auto& snapshot : snapshotsBy(store, index, removed)) {
      store.eraseIfThere(Table::SNAPSHOT, adoptionKey(snapshot));
      snapshot.home = parent;
      auto path = textOf(name) + (snapshot.path.empty() ? "" : "/") + snapshot.path;
      snapshot.path = path.substr(0, kTargetBytesMax);
      putSnapshot(store, snapshot);
      store.put(Table::SNAPSHOT, adoptionKey(snapshot), encodeMark());
    }
  }
}

// --- schedules ---

std::vector<ScheduleRecord> schedulesOn(Store& store, InodeId directory) {
  std::vector<ScheduleRecord> all;
  for (auto at = store.from(Table::SNAPSHOT, key(SnapshotKey::SCHEDULE, directory.value));
       hasPrefix(*at, key(SnapshotKey::SCHEDULE)); at->next()) {
    if (directory && keyNumber(at->key(), 1) != directory.value) break;
    all.push_back(ScheduleRecord::decode(at->key(), at->value()));
  }
  return all;
}

std::optional<ScheduleRecord> findSchedule(Store& store, InodeId directory, uint32_t everySec) {
  auto k = key(SnapshotKey::SCHEDULE, directory.value, everySec);
  KJ_IF_MAYBE(value, store.get(Table::SNAPSHOT, k)) return ScheduleRecord::decode(k, *value);
  return std::nullopt;
}

void putSchedule(Store& store, const ScheduleRecord& schedule) {
  auto k = key(SnapshotKey::SCHEDULE, schedule.directory.value, schedule.everySec);
  if (schedule.keep == 0) return store.eraseIfThere(Table::SNAPSHOT, k);
  store.put(Table::SNAPSHOT, k, schedule.encode());
}

}  // namespace dfs::meta
