#include "common/host/mount_answers.h"

#include "common/host/mounts.h"
#include "common/host/stopwatch.h"

#include <errno.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace dfs {

int deadBy(const std::string& mountpoint) {
  struct stat st {};
  if (stat(mountpoint.c_str(), &st) != 0) return errno;
  bool answers = getxattr(mountpoint.c_str(), kStatisticsName, nullptr, 0) >= 0 || errno == ENODATA || errno == ENOTSUP;
  return answers ? 0 : errno;
}

Answer answerOf(const std::string& mountpoint, uint32_t limitMs) {
  pid_t pid = fork();
  if (pid == 0) {
    // If it hangs it must hold nothing: neither a lock nor a pipe.
    close_range(3, ~0u, 0);
    _exit(deadBy(mountpoint) == 0 ? 0 : 1);
  }
  for (Stopwatch waited; pid > 0 && waited.ms() < limitMs;) {
    int status;
    if (waitpid(pid, &status, WNOHANG) == pid) {
      return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? Answer::YES : Answer::NO;
    }
    usleep(5000);
  }
  // Not waited for: until the mount answers it may not even die.
  if (pid > 0) kill(pid, SIGKILL);
  return Answer::NONE;
}

}  // namespace dfs
