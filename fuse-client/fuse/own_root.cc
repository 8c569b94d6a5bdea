#include "fuse-client/fuse/own_root.h"

#include <fcntl.h>
#include <sys/mount.h>

namespace dfs {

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

kj::AutoCloseFd openPrivateMount(int device) {
  kj::AutoCloseFd context(fsopen("fuse", FSOPEN_CLOEXEC));
  if (fsconfig(context, FSCONFIG_SET_STRING, "fd", std::to_string(device).c_str(), 0) != 0 ||
      fsconfig(context, FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0)
    return {};
  return kj::AutoCloseFd(fsmount(context, FSMOUNT_CLOEXEC, 0));
}

}  // namespace dfs
