#pragma once
// Which snapshots and schedules there are. PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Invariant: a snapshot's home is a directory that has not been removed.

#include "common/base/usage.h"
#include "nameserver/meta/store.h"

#include <optional>

namespace dfs::meta {

inline constexpr uint64_t kNewest = UINT64_MAX;  // as a bound on the ids of snapshots

struct SnapshotOwner {
  uint32_t uid = 0;
  bool admin = false;

  bool mayChange(const SnapshotOwner& theirs) const {
    return admin || (!theirs.admin && (uid == 0 || uid == theirs.uid));
  }
};

struct SnapshotRecord {
  uint64_t id = 0;  // the key
  InodeId directory;
  InodeId home;      // that directory, or after its removal the nearest one above that is left
  std::string path;  // from the home to the directory
  std::string name;
  Time created;
  SnapshotOwner owner;
  uint64_t token = 0;     // of the request
  uint32_t everySec = 0;  // of its schedule
  Usage size;
  uint64_t heldBytes = 0;  // allocated by the rows among its pre-images

  RecordBytes encode() const;
  static SnapshotRecord decode(uint64_t id, Bytes value);
};

struct ScheduleRecord {
  InodeId directory;  // with everySec, the key
  uint32_t everySec = 0;
  uint32_t keep = 0;
  SnapshotOwner owner;
  uint64_t lastSec = 0;  // when it took its last snapshot; 0: never

  bool owns(const SnapshotRecord& snapshot) const {
    return snapshot.everySec == everySec && owner.mayChange(snapshot.owner);
  }
  RecordBytes encode() const;
  static ScheduleRecord decode(Bytes k, Bytes value);
};

struct SnapshotSums {
  uint64_t lastId = 0;
  uint64_t count = 0;
  uint64_t heldBytes = 0;  // also of removed ones that are not collected yet

  RecordBytes encode() const;
  static SnapshotSums decode(Bytes value);
};

SnapshotSums snapshotSums(Store& store);
std::optional<SnapshotRecord> findSnapshot(Store& store, uint64_t id);
uint64_t newestSnapshot(Store& store, uint64_t atMost);  // of all; 0: none
uint64_t newestSnapshotOn(Store& store, InodeId directory, uint64_t atMost);
std::vector<SnapshotRecord> snapshotsOn(Store& store, InodeId directory);  // newest first
uint64_t uncollectedSnapshot(Store& store);                                // 0: none

uint64_t addSnapshot(Store& store, SnapshotRecord snapshot);  // returns its id
void removeSnapshot(Store& store, const SnapshotRecord& snapshot);
void addHeldBytes(Store& store, uint64_t id, int64_t bytes);
void adoptSnapshots(Store& store, InodeId removed, InodeId parent, Bytes name);
// That directory has lost its name: its snapshots pass to the parent, and its schedules end.

std::vector<ScheduleRecord> schedulesOn(Store& store, InodeId directory);  // 0: on any
std::optional<ScheduleRecord> findSchedule(Store& store, InodeId directory, uint32_t everySec);
void putSchedule(Store& store, const ScheduleRecord& schedule);  // erases one that keeps nothing

}  // namespace dfs::meta
