#include "fuse-client/process/guard.h"

#include "fuse-client/process/background.h"
#include "fuse-client/process/last_word.h"

#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstring>

namespace dfs {
namespace {

constexpr char kName[] = "fuse-guard";
constexpr time_t kLookSec = 3;  // how often, whether the mount crashes

bool crashes(pid_t mount) {
  // Its memory is being saved: that begins when all its threads have stopped, and those that wait for pages do not.
  char path[32], status[4096];
  snprintf(path, sizeof path, "/proc/%d/status", mount);
  int file = open(path, O_RDONLY | O_CLOEXEC);
  ssize_t bytes = file < 0 ? 0 : read(file, status, sizeof status - 1);
  close(file);
  status[bytes < 0 ? 0 : bytes] = 0;
  return strstr(status, "CoreDumping:\t1") != nullptr;
}

struct LastWord {
  // The arguments of the program that says it, made before the fork: nothing may be allocated after it.
  explicit LastWord(const std::vector<std::string>& nameservers) {
    args = {const_cast<char*>(kName), const_cast<char*>(kLastWord), session};
    for (auto& n : nameservers) args.push_back(const_cast<char*>(n.c_str()));
    args.push_back(nullptr);
  }
  KJ_DISALLOW_COPY(LastWord);

  char session[24] = "";
  std::vector<char*> args;
};

[[noreturn]] void guard(int abort, pid_t mount, const std::atomic<uint64_t>& session, LastWord& word) {
  // It holds nothing of the mount's: no lock, no connection, no directory. All signals are blocked, so that it outlives
  // those that end its group.
  int died = SIGRTMAX;
  prctl(PR_SET_PDEATHSIG, died);
  takeGuardName();
  dup2(abort, 3);
  close_range(4, ~0u, 0);
  for (int fd : {0, 1, 2}) quiet(fd);
  (void)!chdir("/");
  sigset_t end;
  sigemptyset(&end);
  sigaddset(&end, died);
  timespec often{kLookSec, 0};
  while (getppid() == mount && !crashes(mount) && sigtimedwait(&end, nullptr, &often) != died) {
  }
  // After an ordinary end there is no connection, and this does nothing.
  (void)!write(3, "1", 1);
  close(3);
  if (session == 0) _exit(0);
  snprintf(word.session, sizeof word.session, "%llu", static_cast<unsigned long long>(session));
  execv("/proc/self/exe", word.args.data());
  _exit(1);
}

}  // namespace

void takeGuardName() {
  // Who kills the mount by a name or its arguments (pkill, killall) must not hit its guard too, not even with "dfs". The arguments stand
  // in one piece, and the kernel tells their length by showing them.
  prctl(PR_SET_NAME, kName);
  char shown[4096];
  int file = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
  size_t bytes = 0;
  for (ssize_t n; file >= 0 && (n = read(file, shown, sizeof shown)) > 0;)
    bytes += static_cast<size_t>(n);
  close(file);
  memset(program_invocation_name, 0, bytes);
  memcpy(program_invocation_name, kName, std::min(bytes, sizeof kName));
}

uint64_t sessionInPage(int page) {
  uint64_t session = 0;
  return pread(page, &session, sizeof session, 0) == sizeof session ? session : 0;
}

Guard::Guard(const std::vector<std::string>& nameservers, kj::AutoCloseFd page)
    : nameservers_(nameservers), page_(kj::mv(page)) {
  if (page_ == nullptr) page_ = kj::AutoCloseFd(memfd_create("dfs-guard", MFD_CLOEXEC));
  void* shared = MAP_FAILED;
  if (ftruncate(page_, sizeof *session_) == 0)
    shared = mmap(nullptr, sizeof *session_, PROT_READ | PROT_WRITE, MAP_SHARED, page_, 0);
  KJ_REQUIRE(shared != MAP_FAILED, "no memory for the guard of the mount", strerror(errno));
  session_ = static_cast<std::atomic<uint64_t>*>(shared);
}

Guard::~Guard() {
  munmap(session_, sizeof *session_);
}

void Guard::watch(int control) {
  LastWord word(nameservers_);
  kj::AutoCloseFd abort(openat(control, "abort", O_WRONLY | O_CLOEXEC));
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  pid_t mount = getpid();
  pid_t pid = abort.get() < 0 ? -1 : fork();
  if (pid == 0) guard(abort, mount, *session_, word);
  int reason = errno;
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (pid < 0) KJ_LOG(WARNING, "programs may hang if this process is killed", strerror(reason));
}

}  // namespace dfs
