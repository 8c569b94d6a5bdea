#pragma once
// What mirrors and backups need of the cluster (docs/design/off-site.md).
//
// Thread: the loop's. Owner: the Vfs. Calls wait and may be given up as the Vfs's own.
// All calls: PERM unless the caller is an administrator (quotas.h).

#include "common/base/offsite.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/snapshots.h"

namespace dfs {

struct OffsiteRecords {
  std::vector<MirrorInfo> mirrors;
  std::vector<BackupJob> backupJobs;
  Time now;  // the cluster's clock
};

struct PathSettings : DirectorySettings {
  std::string path;  // "a/b", or empty; cut at kTargetBytesMax
  std::optional<KeepRule> keepRule;
};

class Offsite {
 public:
  virtual ~Offsite() noexcept(false) = default;

  virtual kj::Promise<Outcome<OffsiteRecords>> records(Caller caller) = 0;
  virtual kj::Promise<Outcome<std::vector<PathSettings>>> settingsBelow(InodeId directory,
                                                                        Caller caller) = 0;
  // What a copy of its files lacks. The directory comes first, with the rule that applies to it.

  // REQUIRES for these four: VfsOptions::singleSession, or a receiver could outlive its claim (E4).
  using Evicted = std::vector<std::string>;  // sessions, which may have unsaved work in the tree
  virtual kj::Promise<Outcome<Evicted>> addMirror(MirrorInfo mirror, Caller caller) = 0;
  // It seals the directory and claims it.
  // EXIST: it is in a mirror, or has one below. PERM: it is the cluster's root. OVERFLOW:
  // kMirrorsMax. BUSY: clients did not return their leases.
  virtual kj::Promise<Errno> claimMirror(InodeId directory, bool force, Caller caller) = 0;
  // From now on only this session may change the tree. NO_ENT: it is no mirror. BUSY: another
  // receiver is at work; `force` ends its session.
  virtual kj::Promise<Errno> putMirror(MirrorInfo mirror, Caller caller) = 0;
  virtual kj::Promise<Errno> removeMirror(InodeId directory, Caller caller) = 0;
  // Both after a claim. Removing unseals the directory.

  virtual kj::Promise<Errno> putBackupJob(BackupJob job, Caller caller) = 0;
  // Replaces the one of that directory and name. INVAL: the name is no file name. OVERFLOW:
  // kBackupJobsMax. The record ends with its directory.
  virtual kj::Promise<Errno> removeBackupJob(BackupJob job, Caller caller) = 0;  // OK if it is gone
};

}  // namespace dfs
