#pragma once
// How a mount reaches its own files for system calls.
//
// Thread: any but the loop's, for opening the mount point may send a request. Results are null after a failure.

#include "common/host/mounts.h"

#include <kj/io.h>
#include <sys/stat.h>

#include <optional>

namespace dfs {

std::optional<struct statx> cachedStat(int fd);  // what the kernel has cached; on any thread
bool isOnMount(const std::optional<struct statx>& st, const MountLine& mount);

kj::AutoCloseFd openMountPoint(const MountLine& mount);  // unless it was moved, covered or detached
kj::AutoCloseFd openPrivateMount(int device);
// Root's other mount of the same connection. Nothing is mounted below it, and it keeps no `umount` from succeeding.

}  // namespace dfs
