#pragma once
// Named, atomic, read-only copies of directory trees (docs/design/snapshots.md). One is read at
// `.snap/NAME` in its directory or any below, or through Past::directoryAt() with its name.
//
// Thread: the loop's. Owner: the Vfs. Calls wait and may be given up as the Vfs's own.
// Whether the user may reach `directory` is the caller's to check. All calls: NOT_DIR, STALE.
// quotas.h says who is an administrator.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "common/base/usage.h"
#include "fuse-client/vfs/diff.h"
#include "fuse-client/vfs/past.h"

namespace dfs {

struct SnapshotInfo {
  uint64_t id = 0;  // grows, and is never reused
  std::string name;
  InodeId directory;              // of which it was taken
  std::string path;               // of that, from the directory given to below(): "a/b" or empty
  bool directoryRemoved = false;  // then `path` is where it was, and only enter() reaches it
  Time created;
  uint32_t uid = 0;        // who took it
  uint32_t everySec = 0;   // of the schedule that took it; 0: none did
  Usage size;              // of the tree in it
  uint64_t heldBytes = 0;  // of blocks that files and history have let go, and no newer one has
  bool onHold = false;
  bool inUse = false;     // pinned, or the last copy of a mirror
  uint64_t identity = 0;  // random, and shared by its copies in mirrors; 0: a schedule took it

  // From create(): the files that lack their latest writes, because a chain is down (G17).
  uint32_t suspendedFiles = 0;
  std::vector<std::string> suspendedPaths = {};  // of some of them, from the directory
};

struct SnapshotSchedule {
  uint32_t everySec = 0;  // a directory has one schedule for each interval
  uint32_t keep = 0;      // its oldest snapshots beyond this number are removed
  uint32_t uid = 0;       // in answers: who set it
  bool paused = false;    // in answers: an enforced retention rule forbids its snapshots
};

struct DirectorySettings {
  Usage limit;  // of its own quota; 0: none
  std::vector<SnapshotSchedule> schedules;
  Usage eachLimit = {};  // the default quota of its subdirectories
  std::optional<KeepRule> enforcedRule = {};
  std::optional<StoragePolicy> policy = {};  // its own
  ColdRule cold = {};                        // of that policy
};

class SnapshotPin {
  // Keeps a snapshot from being removed (F7). It outlives its promises, and goes before the Vfs.
  // One that is dropped without release() expires.
 public:
  virtual ~SnapshotPin() noexcept(false) = default;
  virtual kj::Promise<Outcome<Time>> acquire() = 0;
  // Repeat it every kSnapshotPinRenewMs. Returns when the snapshot was taken. NO_ENT: it was
  // removed. OVERFLOW: kSnapshotPinsMax, kSnapshotPinsPerUserMax.
  virtual kj::Promise<Errno> release() = 0;
};

class Snapshots {
 public:
  virtual ~Snapshots() noexcept(false) = default;

  virtual kj::Promise<Outcome<SnapshotInfo>> create(InodeId directory, std::string name,
                                                    Caller caller, uint64_t identity = 0) = 0;
  // The snapshot is durable, and has all that any client had acknowledged before the call.
  // PERM: it takes the directory's owner, and an administrator where a quota or an enforced
  // retention rule applies to any of it.
  // INVAL: no valid file name, or one that reads as a time. EXIST. OVERFLOW: kSnapshotsMax,
  // kSnapshotsPerDirectoryMax. NO_SPACE: less than a tenth of the cluster is free. BUSY: clients
  // did not return their leases within 20 seconds, or it is in a mirror that is being updated.
  // identity: that of the snapshot whose copy it is; 0: a new one.
  virtual kj::Promise<Errno> remove(uint64_t id, Caller caller, bool force = false) = 0;
  // OK if it is gone already. PERM: it takes who created it, or an administrator.
  // BUSY: it is on hold, or pinned. force overrides pins; an administrator's only for another.
  virtual kj::Promise<Errno> setHold(uint64_t id, bool onHold, Caller caller) = 0;
  // Idempotent. NO_ENT. PERM: as remove(); or a user releases an administrator's hold.
  virtual kj::Own<SnapshotPin> newPin(InodeId inSnapshot, Caller caller,
                                      InodeId rollsBack = {}) = 0;
  // For the snapshot in which that inode was looked up; null if in none. rollsBack: the directory
  // that is about to be rolled back to it, for the audit log.
  virtual kj::Promise<Outcome<bool>> sharesAllBlocks(InodeId inSnapshot, InodeId file) = 0;
  // If so the two files have the same contents, but for this client's own unsynced writes.

  // Both oldest first.
  virtual kj::Promise<Outcome<std::vector<SnapshotInfo>>> visibleIn(InodeId directory) = 0;
  // What its `.snap` lists: its own, and those of directories above that contain it. Of two with
  // one name, the nearer.
  virtual kj::Promise<Outcome<std::vector<SnapshotInfo>>> below(InodeId directory,
                                                                Caller caller) = 0;
  // Those of the directory and all in its tree that the user can reach, removed ones included.

  virtual kj::Promise<Outcome<Attr>> enter(SnapshotInfo snapshot) = 0;
  // Its top directory, as a lookup below `.snap`: counts. NO_ENT: it was removed.
  // Below it Past::origin() is the inode that a file had, whose contents may differ by now, and
  // Vfs::copyRange() copies by reference.
  virtual kj::Promise<Outcome<Attr>> lookupIn(uint64_t id, InodeId directory, std::string name) = 0;
  // Likewise, any entry by the name server's number of its directory. It checks no rights.

  virtual kj::Promise<Outcome<DiffPage>> diff(DiffScope scope, DiffPart part, InodeId ino,
                                              DiffCursor cursor) = 0;
  // NO_ENT: a snapshot was removed, or lacks the directory. ACCESS: the user could not list it.

  virtual kj::Promise<Outcome<std::vector<SnapshotSchedule>>> schedules(InodeId directory) = 0;
  virtual kj::Promise<Errno> schedule(InodeId directory, SnapshotSchedule schedule,
                                      Caller caller) = 0;
  // The name server takes one at once, then at each multiple of the interval since 1970, named
  // like "auto-1h-20260131T120000Z". keep 0 ends the schedule, and leaves its snapshots.
  // PERM: as create(); or another user set it. INVAL: no interval, or above kScheduleKeepMax.
  // OVERFLOW: kSchedulesMax.

  virtual kj::Promise<Outcome<DirectorySettings>> settingsOf(InodeId directory, Time created,
                                                             InodeId root) = 0;
  // Its current ones, or those that it had when it was removed (F8). created: its btime. root: that
  // of the Vfs. NO_DATA: they are unknown.
};

}  // namespace dfs
