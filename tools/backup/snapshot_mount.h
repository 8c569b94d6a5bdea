#pragma once
// A read-only mount of one snapshot, in a private temporary directory. It shows the inode numbers
// that the files had, so a backup program recognises them in every snapshot (E10).
//
// Thread: main's, which runs the loop. Owner: the run; it outlives its promises.
// Errors: thrown as failCommand() does.

#include "common/base/ids.h"
#include "common/host/mounts.h"
#include "tools/backup/child.h"

namespace dfs {

struct SnapshotPlace {
  std::vector<std::string> nameservers;
  std::string directory;  // The path from the cluster's root, without symbolic links.
  InodeId ino;            // The inode of `directory`.
  std::string snapshot;
};

class SnapshotMount {
 public:
  explicit SnapshotMount(Env& env) : env_(env) {}
  KJ_DISALLOW_COPY(SnapshotMount);

  Task<void> start(SnapshotPlace place, uint32_t deviceMinor);
  // Mounts the snapshot, with that minor device number if possible.

  const MountLine& line() const { return line_; }  // It is valid after start().
  bool isRunning() { return process_ && !process_->exitCode(); }
  Task<void> stop();  // Call it even if start() has failed.

 private:
  Env& env_;
  std::string parent_, path_;
  MountLine line_;
  std::optional<ChildProcess> process_;
};

}  // namespace dfs
