#include "common/host/mount_answers.h"

#include "common/host/stopwatch.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace dfs {
namespace {

constexpr size_t kDescriptionBytesMax = 64 << 10;

std::optional<int> exitCodeOfChild(const std::function<int()>& work,
                                   const std::function<bool(uint64_t)>& goesOn) {
  pid_t pid = fork();
  if (pid == 0) {
    // If it hangs it must hold nothing: neither a lock nor a pipe, nor the mount after its parent's end.
    close_range(0, ~0u, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    _exit(work());
  }
  for (Stopwatch waited; pid > 0 && goesOn(waited.ms());) {
    int status = 0;
    if (waitpid(pid, &status, WNOHANG) == pid)
      return WIFEXITED(status) ? WEXITSTATUS(status) : EINTR;
    usleep(2000);
  }
  // Until the mount answers it may not even die.
  constexpr uint32_t kDyingMs = 100;
  if (pid > 0 && kill(pid, SIGKILL) == 0)
    pollUntil(
        kDyingMs, [pid]() { return waitpid(pid, nullptr, WNOHANG) == pid; }, 2);
  return std::nullopt;
}

void becomeOwnerOf(const MountLine& mount) {
  // Without allow_other, a user's mount refuses root. Raw calls, as the parent may have threads.
  if (geteuid() != 0 || mount.owner == 0) return;
  syscall(SYS_setgroups, 0, nullptr);
  syscall(SYS_setresgid, mount.group, mount.group, mount.group);
  syscall(SYS_setresuid, mount.owner, mount.owner, mount.owner);
  prctl(PR_SET_PDEATHSIG, SIGKILL);  // a change of ids clears it
}

}  // namespace

int deadBy(const std::string& mountpoint) {
  struct stat st {};
  if (stat(mountpoint.c_str(), &st) != 0) return errno;
  bool answers = getxattr(mountpoint.c_str(), kStatisticsName, nullptr, 0) >= 0 || errno == ENODATA || errno == ENOTSUP;
  return answers ? 0 : errno;
}

Answer answerOf(const std::string& mountpoint, uint32_t limitMs) {
  auto code = exitCodeOfChild([&]() { return deadBy(mountpoint); },
                              [limitMs](uint64_t ms) { return ms < limitMs; });
  return !code ? Answer::NONE : *code == 0 ? Answer::YES : Answer::NO;
}

std::string askDescription(const MountLine& mount, uint32_t limitMs) {
  void* shared = mmap(nullptr, kDescriptionBytesMax, PROT_READ | PROT_WRITE,
                      MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) return "";
  KJ_DEFER(munmap(shared, kDescriptionBytesMax));
  auto ask = [&]() {
    becomeOwnerOf(mount);
    auto bytes = lgetxattr(mount.point.c_str(), kDescriptionName, shared, kDescriptionBytesMax - 1);
    return bytes < 0 ? errno : 0;
  };
  auto code = exitCodeOfChild(ask, [limitMs](uint64_t ms) { return ms < limitMs; });
  return code == 0 ? static_cast<const char*>(shared) : "";
}

std::optional<int> flushMount(const MountLine& mount, const std::function<bool(uint64_t)>& goesOn) {
  auto flush = [&]() {
    becomeOwnerOf(mount);
    int root = open(mount.point.c_str(), O_RDONLY | O_CLOEXEC);
    return root >= 0 && fsync(root) == 0 && close(root) == 0 ? 0 : errno;
  };
  return exitCodeOfChild(flush, goesOn);
}

}  // namespace dfs
