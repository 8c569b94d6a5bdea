#include "tools/backup/cover_watch.h"

#include "common/host/mount_table.h"

#include <poll.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

namespace dfs {
namespace {

bool isPending(int fd, short event) {
  pollfd polled{fd, event, 0};
  int ready = 0;
  KJ_SYSCALL(ready = poll(&polled, 1, 0));
  return ready > 0;
}

}  // namespace

CoverWatch::CoverWatch(const MountLine& cover, std::string covered)
    : cover_(cover), covered_(kj::mv(covered)), renames_(inotify_init1(IN_CLOEXEC)) {
  for (std::filesystem::path at = covered_; at.has_relative_path(); at = at.parent_path())
    inotify_add_watch(renames_, at.c_str(), IN_MOVE_SELF);
}

bool CoverWatch::isIntact() const {
  if (isPending(renames_, POLLIN)) return false;
  KJ_SYSCALL(lseek(child_.mountTable, 0, SEEK_SET));
  auto entries = parseMountInfo(kj::FdInputStream(child_.mountTable.get()).readAllText().cStr());
  return std::ranges::any_of(entries, [this](const MountInfoEntry& entry) {
    auto& mount = entry.mount;
    return mount.point == covered_ && mount.major == cover_.major && mount.minor == cover_.minor;
  });
}

Task<void> CoverWatch::broken(Clock& clock) const {
  constexpr uint64_t kCoverPollMs = 20;
  while (isIntact()) {
    while (!isPending(renames_, POLLIN) && !isPending(child_.mountTable, POLLPRI))
      co_await clock.sleep(kCoverPollMs);
  }
}

bool CoverWatch::isReachable() const {
  struct stat found = {};
  return fstatat(child_.root, ("." + covered_).c_str(), &found, 0) == 0 &&
         found.st_dev == makedev(cover_.major, cover_.minor);
}

}  // namespace dfs
