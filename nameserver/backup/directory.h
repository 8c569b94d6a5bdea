#pragma once
// The directory of this machine that the administrator has named for backups.
//
// Thread: the loop's; it has one of its own for the disk, so that a slow one never holds up the log. Owner: main(); outlives the disks
// that it has given.

#include "common/host/real_env.h"

namespace dfs {

class BackupDirectory {
 public:
  explicit BackupDirectory(std::string path) : path_(kj::mv(path)), pool_(1, "dfs-backup") {}

  kj::Promise<kj::Own<Disk>> open();
  // As the path leads now; its last part is made if need be. Throws with a sentence, also if it lies on DFS: the name server would wait
  // for itself.

 private:
  const std::string path_;
  WorkerPool pool_;
};

}  // namespace dfs
