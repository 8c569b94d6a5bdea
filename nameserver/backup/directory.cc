#include "nameserver/backup/directory.h"

#include "common/host/mounts.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>

namespace dfs {

kj::Promise<kj::Own<Disk>> BackupDirectory::open() {
  auto opened = pool_.run([this]() {
    if (dfsMountHolding(mountPath(path_)) != nullptr) {
      KJ_FAIL_REQUIRE("it is on DFS itself");
    }
    bool there = mkdir(path_.c_str(), 0700) == 0 || errno == EEXIST;
    int fd = there ? ::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd < 0) {
      KJ_FAIL_REQUIRE("it cannot be opened", strerror(errno));
    }
    return kj::AutoCloseFd(fd);
  });
  return opened.then([this](kj::AutoCloseFd fd) {
    auto disk = newRealDisk(pool_, fd, "");
    return disk.attach(kj::mv(fd));
  });
}

}  // namespace dfs
