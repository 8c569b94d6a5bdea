#pragma once
// `dfs snapshot run` runs a command on a fresh snapshot, which appears at the directory's usual
// path (E10).
//
// Thread: main's, which runs the loop. Errors: thrown as failCommand() does.
// Invariant: the snapshot is pinned while the command runs, and is removed at the end. If this
// process is killed, a later run on that directory removes the snapshot. If the directory has been
// removed, a run on any directory does so.

#include "tools/transfer/remote.h"

namespace dfs {

struct SnapshotRunOptions {
  std::vector<std::string> nameservers;
  std::string localPath;    // The directory's path on this machine, without symbolic links.
  std::string clusterPath;  // The directory's path from the cluster's root.
  std::vector<std::string> command;
  std::string onSuccess;
  // An optional shell command that runs after `command` has succeeded. If it fails, the run fails.

  std::string jobName;
  uint32_t overdueSec = 0;
  // The age at which the backup is overdue. Zero means that the run is not recorded.
};

int runOnSnapshot(Remote& remote, const HeldInode& directory, const SnapshotRunOptions& options);
// Returns the command's exit code. The signals that would end this process go to the command.

Task<void> forgetBackupJob(Remote& remote, HeldInode directory, SnapshotRunOptions options);

}  // namespace dfs
