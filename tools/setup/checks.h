#pragma once
// What must be true of this machine's directories before anything is changed.
//
// Thread: main's. Each check throws with a sentence that says what to do.

#include "tools/setup/machine.h"

namespace dfs {

void checkPlaces(const Machine& machine);
// The data directories and the mount point do not contain each other, and no data lies on DFS. Call it first: it enters none of them.

void checkNewData(const Daemon& daemon);
// Its directory is missing or empty, on a writable file system with room, and not below an unmounted
// entry of /etc/fstab.

std::vector<std::string> sharedDiskWarnings(const Machine& machine);
// One for each new store that shares its file system with another store.

std::vector<std::string> missingParentWarnings(const Machine& machine);
// One for each requested store that would be created along with the directory above it.

void checkMountable(const std::string& mountPoint);
// There is FUSE, and the directory is missing or empty, or DFS is mounted there.

bool isServedMount(const std::string& mountPoint);
// DFS is mounted there and its process lives.

}  // namespace dfs
