#pragma once
// What must be true of this machine's directories before anything is changed.
//
// Thread: main's. Each check throws with a message that says what to do.

#include "tools/setup/machine.h"

namespace dfs {

void checkPlaces(const Machine& machine);
// Checks that the data directories and the mount point do not contain each other, and that no data
// lies on DFS. Call it first, since it enters none of these directories.

void checkNewData(const Daemon& daemon);
// Checks that the daemon's directory is missing or empty, is on a writable file system with room,
// and is not below an unmounted entry of /etc/fstab.

std::vector<std::string> sharedDiskWarnings(const Machine& machine);
// Returns a warning for each new store that shares its file system with another store.

std::vector<std::string> missingParentWarnings(const Machine& machine);
// Returns a warning for each requested store whose parent directory would have to be created too.

void checkMountable(const std::string& mountPoint);
// Checks that FUSE is available, and that the directory is missing or empty, or has DFS mounted on
// it.

bool isServedMount(const std::string& mountPoint);
// Returns true if DFS is mounted there and the mount's process is alive.

}  // namespace dfs
