#pragma once
// Named, atomic, read-only copies of directory trees (docs/design/snapshots.md). A snapshot is read
// at `.snap/NAME` in its directory or any directory below, or through Past::directoryAt() with its
// name.
//
// Thread: the loop's. Owner: the Vfs. Calls wait, and may be cancelled, like those of the Vfs.
// The caller must check whether the user may reach `directory`. All calls may fail with NOT_DIR or
// STALE. quotas.h says who is an administrator.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "common/base/usage.h"
#include "fuse-client/vfs/diff.h"
#include "fuse-client/vfs/past.h"

namespace dfs {

struct SnapshotInfo {
  uint64_t id = 0;  // Grows, and is never reused.
  std::string name;
  InodeId directory;  // The directory of which the snapshot was taken.
  std::string path;   // That directory's path from the one given to below(): "a/b" or empty.
  bool directoryRemoved = false;
  // If true, `path` is where it was, and only enter() reaches the snapshot.

  Time created;
  uint32_t uid = 0;       // The user who took the snapshot.
  uint32_t everySec = 0;  // The interval of the schedule that took it, or 0 if no schedule did.
  Usage size;             // The size of the tree in the snapshot.
  uint64_t heldBytes = 0;
  // The bytes of its blocks that no file, no history and no newer snapshot uses.

  bool onHold = false;
  bool inUse = false;  // It is pinned, or is the last copy of a mirror.
  uint64_t identity = 0;
  // Random, and shared by its copies in mirrors. Zero if a schedule took it.

  // Set by create(): the number of files that lack their latest writes, because a chain is down
  // (G17).
  uint32_t suspendedFiles = 0;

  std::vector<std::string> suspendedPaths = {};
  // The paths of some of these files, from the directory.
};

struct SnapshotSchedule {
  uint32_t everySec = 0;  // A directory has one schedule for each interval.
  uint32_t keep = 0;      // The schedule's oldest snapshots beyond this number are removed.
  uint32_t uid = 0;       // In replies, the user who set the schedule.
  bool paused = false;    // In replies, says that an enforced retention rule forbids its snapshots.
};

struct DirectorySettings {
  Usage limit;  // Of the directory's own quota. Zero means no limit.
  std::vector<SnapshotSchedule> schedules;
  Usage eachLimit = {};  // The default quota of its subdirectories.
  std::optional<KeepRule> enforcedRule = {};
  std::optional<StoragePolicy> policy = {};  // The directory's own policy.
  ColdRule cold = {};                        // The cold rule of that policy.
};

class SnapshotPin {
  // Keeps a snapshot from being removed (F7). The pin outlives its promises, and is destroyed
  // before the Vfs. A pin that is dropped without release() expires.
 public:
  virtual ~SnapshotPin() noexcept(false) = default;
  virtual kj::Promise<Outcome<Time>> acquire() = 0;
  // Takes or renews the pin; repeat it every kSnapshotPinRenewMs. Returns the time at which the
  // snapshot was taken. Fails with NO_ENT if the snapshot was removed, and with OVERFLOW beyond
  // kSnapshotPinsMax or kSnapshotPinsPerUserMax pins.
  virtual kj::Promise<Errno> release() = 0;
};

class Snapshots {
 public:
  virtual ~Snapshots() noexcept(false) = default;

  virtual kj::Promise<Outcome<SnapshotInfo>> create(InodeId directory, std::string name,
                                                    Caller caller, uint64_t identity = 0) = 0;
  // The snapshot is durable, and has everything that any client had acknowledged before the call.
  // `identity` is that of the snapshot of which this is a copy, or 0 for a new one. Errors:
  // - PERM: the caller must own the directory, and must be an administrator if a quota or an
  //   enforced retention rule applies to any part of the tree.
  // - INVAL: the name is no valid file name, or reads as a time.
  // - EXIST: the name is taken.
  // - OVERFLOW: kSnapshotsMax or kSnapshotsPerDirectoryMax is reached.
  // - NO_SPACE: less than a tenth of the cluster is free.
  // - BUSY: clients did not return their leases within 20 seconds, or the directory is in a mirror
  //   that is being updated.
  virtual kj::Promise<Errno> remove(uint64_t id, Caller caller, bool force = false) = 0;
  // Succeeds also if the snapshot is already gone. Fails with PERM unless the caller created it or
  // is an administrator, and with BUSY if it is on hold or pinned. `force` overrides pins, but only
  // an administrator can override an administrator's pin.
  virtual kj::Promise<Errno> setHold(uint64_t id, bool onHold, Caller caller) = 0;
  // The call is idempotent. Fails with NO_ENT if the snapshot is gone. Fails with PERM as remove()
  // does, or if a user releases an administrator's hold.
  virtual kj::Own<SnapshotPin> newPin(InodeId inSnapshot, Caller caller,
                                      InodeId rollsBack = {}) = 0;
  // Returns a pin for the snapshot in which that inode was looked up, or null if it is in none.
  // `rollsBack` is the directory that is about to be rolled back to the snapshot, for the audit
  // log.
  virtual kj::Promise<Outcome<bool>> sharesAllBlocks(InodeId inSnapshot, InodeId file) = 0;
  // If this returns true, the two files have the same contents, except for this client's own
  // unsynced writes.

  // Both return the oldest snapshot first.
  virtual kj::Promise<Outcome<std::vector<SnapshotInfo>>> visibleIn(InodeId directory) = 0;
  // Returns what the directory's `.snap` lists: its own snapshots, and those of directories above
  // that contain it. Of two snapshots with the same name, the nearer one is returned.
  virtual kj::Promise<Outcome<std::vector<SnapshotInfo>>> below(InodeId directory,
                                                                Caller caller) = 0;
  // Returns the snapshots of the directory, and of all directories in its tree that the user can
  // reach, including removed directories.

  virtual kj::Promise<Outcome<Attr>> enter(SnapshotInfo snapshot) = 0;
  // Looks up the snapshot's top directory as a lookup below `.snap` would, and counts one lookup.
  // Fails with NO_ENT if the snapshot was removed. Below that directory, Past::origin() returns the
  // inode that a file had, whose contents may have changed since, and Vfs::copyRange() copies by
  // reference.
  virtual kj::Promise<Outcome<Attr>> lookupIn(uint64_t id, InodeId directory, std::string name) = 0;
  // Like enter(), for any entry, given the name server's inode number of its directory. It checks
  // no rights.

  virtual kj::Promise<Outcome<DiffPage>> diff(DiffScope scope, DiffPart part, InodeId ino,
                                              DiffCursor cursor) = 0;
  // Fails with NO_ENT if a snapshot was removed or lacks the directory, and with ACCESS if the user
  // could not list the directory.

  virtual kj::Promise<Outcome<std::vector<SnapshotSchedule>>> schedules(InodeId directory) = 0;
  virtual kj::Promise<Errno> schedule(InodeId directory, SnapshotSchedule schedule,
                                      Caller caller) = 0;
  // The name server takes a snapshot at once, and then at each multiple of the interval since 1970,
  // with a name like "auto-1h-20260131T120000Z". A `keep` of 0 ends the schedule, and leaves its
  // snapshots.
  // Fails with PERM as create() does, or if another user set the schedule. Fails with INVAL if
  // there is no interval or `keep` exceeds kScheduleKeepMax, and with OVERFLOW beyond kSchedulesMax
  // schedules.

  virtual kj::Promise<Outcome<DirectorySettings>> settingsOf(InodeId directory, Time created,
                                                             InodeId root) = 0;
  // Returns the directory's current settings, or those that it had when it was removed (F8).
  // `created` is its btime, and `root` is the root of the Vfs. Fails with NO_DATA if the settings
  // are unknown.
};

}  // namespace dfs
