#include "storaged/disk_share.h"

#include "common/base/checksum.h"

#include <fcntl.h>
#include <kj/io.h>
#include <kj/string.h>
#include <linux/fs.h>
#include <linux/openat2.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace dfs {
namespace {

bool isStore(int parent, const std::string& name) {
  open_how how{};
  how.flags = O_PATH | O_CLOEXEC | O_NOFOLLOW;
  // The walk ends where something is mounted, before that is asked for anything.
  how.resolve = RESOLVE_NO_XDEV | RESOLVE_NO_SYMLINKS;
  auto identity = name + "/identity";
  long fd = syscall(SYS_openat2, parent, identity.c_str(), &how, sizeof how);
  if (fd < 0) return false;
  kj::AutoCloseFd closed(static_cast<int>(fd));
  return true;
}

}  // namespace

uint32_t storesOnDisk(const std::string& data) {
  namespace fs = std::filesystem;
  std::error_code ec;
  auto place = fs::canonical(data, ec);
  if (ec || !place.has_filename()) return 1;
  struct stat own {
  }, around{};
  int fd = open(place.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return 1;
  kj::AutoCloseFd parent(fd);
  if (stat(place.c_str(), &own) != 0 || fstat(parent, &around) != 0) return 1;
  if (own.st_dev != around.st_dev) return 1;  // it has a file system of its own
  uint32_t count = 0;
  auto next = fs::directory_iterator(place.parent_path(), ec);
  for (; !ec && next != fs::directory_iterator(); next.increment(ec)) {
    if (isStore(parent, next->path().filename())) ++count;
  }
  return std::max(1u, count);
}

uint64_t diskIdOf(const std::string& data) {
  std::string boot;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> boot;
  kj::AutoCloseFd directory(open(data.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  struct stat status {};
  if (boot.empty() || fstat(directory, &status) != 0) return 0;
  fsxattr attributes{};
  (void)ioctl(directory, FS_IOC_FSGETXATTR, &attributes);  // fails where there are no projects
  return checksum(kj::str(boot.c_str(), ' ', status.st_dev, ' ', attributes.fsx_projid).asBytes());
}

}  // namespace dfs
