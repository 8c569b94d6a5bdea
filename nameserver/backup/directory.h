#pragma once
// The directory on this machine that the administrator has named for backups.
//
// Thread: the loop's. It has its own thread for disk I/O, so that a slow disk never holds up the
// log. Owner: main(); it outlives the disks that it has returned.

#include "common/host/real_env.h"

namespace dfs {

class BackupDirectory {
 public:
  explicit BackupDirectory(std::string path) : path_(kj::mv(path)), pool_(1, "dfs-backup") {}

  kj::Promise<kj::Own<Disk>> open();
  // Resolves the path anew, and creates its last component if necessary. Throws an error message on
  // failure, and also if the directory lies on DFS, where the name server would wait for itself.

 private:
  const std::string path_;
  WorkerPool pool_;
};

}  // namespace dfs
