#include "fuse-client/fuse/own_root.h"

#include "fuse-client/fuse/loop_device.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mount.h>
#include <sys/sysmacros.h>

namespace dfs {
namespace {

kj::AutoCloseFd mountExisting(const char* type, const char* key, const std::string& value,
                              bool isReadOnly = false) {
  kj::AutoCloseFd context(fsopen(type, FSOPEN_CLOEXEC));
  if (fsconfig(context, FSCONFIG_SET_STRING, key, value.c_str(), 0) != 0 ||
      (isReadOnly && fsconfig(context, FSCONFIG_SET_FLAG, "ro", nullptr, 0) != 0) ||
      fsconfig(context, FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0)
    return {};
  return kj::AutoCloseFd(fsmount(context, FSMOUNT_CLOEXEC, 0));
}

}  // namespace

std::optional<struct statx> cachedStat(int fd) {
  struct statx st {};
  if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_BASIC_STATS, &st) != 0) return {};
  return st;
}

bool isOnMount(const std::optional<struct statx>& st, const MountLine& mount) {
  return st && st->stx_dev_major == mount.major && st->stx_dev_minor == mount.minor;
}

kj::AutoCloseFd openMountPoint(const MountLine& mount) {
  kj::AutoCloseFd root(::open(mount.point.c_str(), O_PATH | O_CLOEXEC));
  return isOnMount(cachedStat(root), mount) ? kj::mv(root) : kj::AutoCloseFd();
}

kj::AutoCloseFd openPrivateMount(const MountLine& mount, int device) {
  if (!mount.isOnBlockDevice()) return mountExisting("fuse", "fd", std::to_string(device));
  auto node = DeviceNode::make(makedev(mount.major, mount.minor), "device");
  if (!node) return {};
  // The kernel refuses a mode that differs from the file system's, which a remount may have changed.
  auto root = mountExisting("fuseblk", "source", node->path());
  if (root == nullptr) root = mountExisting("fuseblk", "source", node->path(), true);
  // Once the connection has ended, the loop device may be another mount's.
  pollfd connection{device, 0, 0};
  return poll(&connection, 1, 0) == 0 ? kj::mv(root) : kj::AutoCloseFd();
}

}  // namespace dfs
