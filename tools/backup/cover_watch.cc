#include "tools/backup/cover_watch.h"

#include "common/host/mount_table.h"

#include <poll.h>
#include <sys/inotify.h>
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

void CoverWatch::begin(kj::AutoCloseFd mountTable) {
  mountTable_ = kj::mv(mountTable);
}

bool CoverWatch::isIntact() const {
  if (isPending(renames_, POLLIN)) return false;
  KJ_SYSCALL(lseek(mountTable_, 0, SEEK_SET));
  auto entries = parseMountInfo(kj::FdInputStream(mountTable_.get()).readAllText().cStr());
  return std::ranges::any_of(entries, [this](const MountInfoEntry& entry) {
    auto& mount = entry.mount;
    return mount.point == covered_ && mount.major == cover_.major && mount.minor == cover_.minor;
  });
}

Task<void> CoverWatch::broken(Clock& clock) const {
  constexpr uint64_t kCoverPollMs = 20;
  while (isIntact()) {
    while (!isPending(renames_, POLLIN) && !isPending(mountTable_, POLLPRI))
      co_await clock.timer().afterDelay(kCoverPollMs * kj::MILLISECONDS);
  }
}

}  // namespace dfs
