#pragma once
// The records of snapshots and their schedules. PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Invariant: a snapshot's home is a directory that has not been removed.

#include "common/base/usage.h"
#include "nameserver/meta/store.h"

#include <optional>

namespace dfs::meta {

inline constexpr uint64_t kNewest = UINT64_MAX;  // An upper bound on the ids of snapshots.

struct SnapshotOwner {
  uint32_t uid = 0;
  bool admin = false;

  bool mayChange(const SnapshotOwner& theirs) const {
    return admin || (!theirs.admin && (uid == 0 || uid == theirs.uid));
  }
};

struct SnapshotRecord {
  uint64_t id = 0;  // The record's key.
  InodeId directory;
  InodeId home;  // Equal to `directory`, or after its removal to its nearest remaining ancestor.
  std::string path;  // The path from `home` to `directory`.
  std::string name;
  Time created;
  SnapshotOwner owner;
  uint64_t token = 0;     // The token of the request that created the snapshot.
  uint32_t everySec = 0;  // The interval of the snapshot's schedule.
  Usage size;
  uint64_t heldBytes = 0;  // The bytes that the block map entries among its pre-images allocate.

  RecordBytes encode() const;
  static SnapshotRecord decode(uint64_t id, Bytes value);
};

struct ScheduleRecord {
  InodeId directory;  // This and everySec are the record's key.
  uint32_t everySec = 0;
  uint32_t keep = 0;
  SnapshotOwner owner;
  uint64_t lastSec = 0;  // When the schedule took its last snapshot. Zero means never.

  bool owns(const SnapshotRecord& snapshot) const {
    return snapshot.everySec == everySec && owner.mayChange(snapshot.owner);
  }
  RecordBytes encode() const;
  static ScheduleRecord decode(Bytes k, Bytes value);
};

struct SnapshotSums {
  uint64_t lastId = 0;
  uint64_t count = 0;
  uint64_t heldBytes = 0;  // Includes removed snapshots that have not been collected yet.

  RecordBytes encode() const;
  static SnapshotSums decode(Bytes value);
};

SnapshotSums snapshotSums(Store& store);
std::optional<SnapshotRecord> findSnapshot(Store& store, uint64_t id);
uint64_t newestSnapshot(Store& store, uint64_t atMost);
// Considers the snapshots of all directories. Returns 0 if there is none.

uint64_t newestSnapshotOn(Store& store, InodeId directory, uint64_t atMost);
std::vector<SnapshotRecord> snapshotsOn(Store& store, InodeId directory);
// The newest comes first.

uint64_t uncollectedSnapshot(Store& store);
// Returns a removed snapshot whose pre-images remain to be collected, or 0 if there is none.

uint64_t addSnapshot(Store& store, SnapshotRecord snapshot);  // Returns the new snapshot's id.
void removeSnapshot(Store& store, const SnapshotRecord& snapshot);
void addHeldBytes(Store& store, uint64_t id, int64_t bytes);
void adoptSnapshots(Store& store, InodeId removed, InodeId parent, Bytes name);
// Call this when the directory `removed` has lost its name. Its snapshots pass to the parent, and
// its schedules end.

std::vector<ScheduleRecord> schedulesOn(Store& store, InodeId directory);
// With directory 0, returns the schedules of all directories.

std::optional<ScheduleRecord> findSchedule(Store& store, InodeId directory, uint32_t everySec);
void putSchedule(Store& store, const ScheduleRecord& schedule);
// Erases the schedule if its `keep` is 0.

}  // namespace dfs::meta
