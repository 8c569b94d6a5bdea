#pragma once
// What mirrors and backups need from the cluster (docs/design/off-site.md).
//
// Thread: the loop's. Owner: the Vfs. Calls wait, and may be cancelled, like those of the Vfs.
// All calls fail with PERM unless the caller is an administrator (quotas.h).

#include "common/base/offsite.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/snapshots.h"

namespace dfs {

struct OffsiteRecords {
  std::vector<MirrorInfo> mirrors;
  std::vector<BackupJob> backupJobs;
  Time now;  // By the cluster's clock.
};

struct PathSettings : DirectorySettings {
  std::string path;  // Such as "a/b", or empty. It is cut at kTargetBytesMax.
  std::optional<KeepRule> keepRule;
};

class Offsite {
 public:
  virtual ~Offsite() noexcept(false) = default;

  virtual kj::Promise<Outcome<OffsiteRecords>> records(Caller caller) = 0;
  virtual kj::Promise<Outcome<std::vector<PathSettings>>> settingsBelow(InodeId directory,
                                                                        Caller caller) = 0;
  // Returns the settings in the directory's tree, which a copy of its files lacks. The directory
  // itself comes first, with the retention rule that applies to it.

  // REQUIRES for the next four calls: VfsOptions::singleSession. Otherwise a receiver could outlive
  // its claim (E4).
  using Evicted = std::vector<std::string>;
  // Evicted sessions, which may have unsaved work in the tree.

  virtual kj::Promise<Outcome<Evicted>> addMirror(MirrorInfo mirror, Caller caller) = 0;
  // Seals the directory against changes by others (E3), and claims it. Fails with EXIST if the
  // directory is in a mirror or has one below it, with PERM if it is the cluster's root, with
  // OVERFLOW beyond kMirrorsMax mirrors, and with BUSY if clients did not return their leases.
  virtual kj::Promise<Errno> claimMirror(InodeId directory, bool force, Caller caller) = 0;
  // Makes this session the only one that may change the tree. Fails with NO_ENT if the directory is
  // no mirror, and with BUSY if another receiver is at work; `force` ends that receiver's session.
  virtual kj::Promise<Errno> putMirror(MirrorInfo mirror, Caller caller) = 0;
  virtual kj::Promise<Errno> removeMirror(InodeId directory, Caller caller) = 0;
  // Both need a claim first. removeMirror() unseals the directory.

  virtual kj::Promise<Errno> putBackupJob(BackupJob job, Caller caller) = 0;
  // Replaces the job with the same directory and name. The record is removed with its directory.
  // Fails with INVAL if the name is no valid file name, and with OVERFLOW beyond kBackupJobsMax
  // jobs.
  virtual kj::Promise<Errno> removeBackupJob(BackupJob job, Caller caller) = 0;
  // Succeeds also if the job is gone.
};

}  // namespace dfs
