#pragma once
// dfs snapshot run: a command on a fresh snapshot, at the directory's usual path (E10).
//
// Thread: main's, which runs the loop. Errors: thrown as failCommand() does.
// Invariant: the snapshot is pinned while the command runs. It is removed at the end or, if this
// process is killed, by a later run on that directory (on any, if that was removed).

#include "tools/transfer/remote.h"

namespace dfs {

struct SnapshotRunOptions {
  std::vector<std::string> nameservers;
  std::string localPath;    // of the directory, without symbolic links
  std::string clusterPath;  // the same from the cluster's root
  std::vector<std::string> command;
  std::string onSuccess;  // a shell command, without which the run has not succeeded; may be empty
  std::string jobName;
  uint32_t overdueSec = 0;  // 0: the run is not recorded
};

int runOnSnapshot(Remote& remote, const HeldInode& directory, const SnapshotRunOptions& options);
// Returns the command's exit code. The signals that would end this process go to the command.

Task<void> forgetBackupJob(Remote& remote, HeldInode directory, SnapshotRunOptions options);

}  // namespace dfs
