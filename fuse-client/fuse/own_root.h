#pragma once
// How a mount reaches its own files for system calls.
//
// Thread: any but the loop's, for opening the mount point may send a request. Results are null after a failure.

#include "common/host/mounts.h"

#include <kj/io.h>
#include <sys/stat.h>

#include <memory>
#include <optional>
#include <thread>

namespace dfs {

std::optional<struct statx> cachedStat(int fd);  // what the kernel has cached; on any thread
bool isOnMount(const std::optional<struct statx>& st, const MountLine& mount);

kj::AutoCloseFd openMountPoint(const MountLine& mount);  // unless it was moved, covered or detached
kj::AutoCloseFd openPrivateMount(const MountLine& mount, int device);
// Root's other mount of the same connection. Nothing is mounted below it, and it keeps no `umount` from succeeding.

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
