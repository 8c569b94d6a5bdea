#pragma once
// Functions by which a mount reaches its own files for system calls.
//
// Thread: any but the loop's, because opening the mount point may send a request. Results are null
// after a failure.

#include "common/host/mounts.h"

#include <kj/io.h>
#include <sys/stat.h>

#include <memory>
#include <optional>
#include <thread>

namespace dfs {

std::optional<struct statx> cachedStat(int fd);
// Returns the attributes that the kernel has cached. Any thread may call this.

bool isOnMount(const std::optional<struct statx>& st, const MountLine& mount);

kj::AutoCloseFd openMountPoint(const MountLine& mount);
// Fails if the mount was moved, covered or detached.

kj::AutoCloseFd openPrivateMount(const MountLine& mount, int device);
// Makes a second, private mount of the same connection, which needs root. Nothing is mounted below
// it, and it never keeps `umount` from succeeding.

template <typename T, typename... Args> std::shared_ptr<T> makeHolderOfMount(Args&&... args) {
  // Makes an object that has descriptors in this mount, and is never destroyed on the calling
  // thread. Closing the last of them in a detached mount waits for the loop's reply to DESTROY.
  auto destroy = [loop = std::this_thread::get_id()](T* object) {
    if (std::this_thread::get_id() != loop) return delete object;
    std::thread([object]() { delete object; }).detach();
  };
  return {new T(std::forward<Args>(args)...), destroy};
}

}  // namespace dfs
