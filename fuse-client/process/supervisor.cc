#include "fuse-client/process/supervisor.h"

#include "common/host/descriptors.h"
#include "common/host/group_memory.h"
#include "common/host/mounts.h"
#include "common/host/stopwatch.h"
#include "common/program/config.h"
#include "common/program/process.h"
#include "fuse-client/process/background.h"
#include "fuse-client/process/guard.h"
#include "fuse-client/process/last_word.h"
#include "fuse-client/process/succession.h"

#include <kj/debug.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <list>
#include <set>
#include <sstream>

namespace dfs {
namespace {

constexpr const char* kRestartVariable = "DFS_RECOVER";  // the numbers of a WorkerRestart
constexpr int kLookAtWorkerMs = 200;
constexpr uint64_t kCrashWindowMs = 60'000;

bool threadHasEnded(int stat) {
  // wait(2) would say so only after all threads, and some may wait for the successor (V3).
  constexpr uint64_t kExitingOrSignaled = 0x4 | 0x400;  // PF_EXITING, PF_SIGNALED
  constexpr int kFieldsBeforeFlags = 7;                 // from the end of its name
  char text[512] = "";
  const char* nameEnd = pread(stat, text, sizeof text - 1, 0) > 0 ? strrchr(text, ')') : nullptr;
  if (nameEnd == nullptr) return false;
  std::istringstream fields(nameEnd);
  std::string skipped;
  for (int i = 0; i < kFieldsBeforeFlags; ++i) fields >> skipped;
  uint64_t flags = 0;
  fields >> flags;
  return (flags & kExitingOrSignaled) != 0;
}

class Supervisor {
 public:
  explicit Supervisor(const SupervisorOptions& options) : options_(options) {}

  kj::AutoCloseFd fork() {
    // Returns the socket in the child, and none here.
    int ends[2];
    KJ_SYSCALL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends));
    kj::AutoCloseFd theirs(ends[1]);
    worker_ = {kj::AutoCloseFd(ends[0])};
    KJ_SYSCALL(worker_.pid = ::fork());
    unreaped_.insert(worker_.pid);
    (worker_.pid == 0 ? worker_.socket : theirs) = nullptr;
    return theirs;
  }

  int run() {
    auto failed = kj::runCatchingExceptions([this]() {
      prepare();
      for (awaitDeath(); mayRestart(); awaitDeath()) restart();
    });
    KJ_IF_MAYBE(e, failed) logError(e->getDescription().cStr());
    endMount();
    int status = worker_.status.value_or(W_EXITCODE(kExitFailed, 0));
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }

 private:
  struct Worker {
    kj::AutoCloseFd socket;
    pid_t pid = 0;
    bool hasSentSet = false;
    bool knowsItIsAlone = false;
    std::optional<int> status = {};  // of wait(2)
  };

  void prepare() {
    takeGuardName();
    close_range(3, worker_.socket.get() - 1, 0);
    close_range(worker_.socket.get() + 1, ~0U, 0);
    pinMountNamespace();
    if (options_.detaches) {
      setsid();
      quiet(STDERR_FILENO);
    }
    auto watched = endSignals();
    sigaddset(&watched, SIGCHLD);
    sigprocmask(SIG_BLOCK, &watched, &workerMask_);
    signals_ = kj::AutoCloseFd(signalfd(-1, &watched, SFD_CLOEXEC | SFD_NONBLOCK));
  }

  void awaitDeath() {
    for (;;) {
      reap();
      bool isDead =
          worker_.status || (worker_.hasSentSet && threadHasEnded(set_[SupervisedFd::THREAD_STAT]));
      receiveSets();  // all that it has sent, if it is dead
      forwardSignals();
      if (isDead) return;
      if (unreaped_.size() == 1 && !std::exchange(worker_.knowsItIsAlone, true))
        sendDescriptors(worker_.socket, {});
      pollfd events[] = {{signals_, POLLIN, 0}, {worker_.socket, POLLIN, 0}};
      poll(events, 2, kLookAtWorkerMs);
    }
  }

  void reap() {
    int status = 0;
    for (pid_t pid = 0; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
      if (pid == worker_.pid) worker_.status = status;
      if (unreaped_.erase(pid) != 0 && WIFSIGNALED(status))
        logError("the mount's process " + std::to_string(pid) +
                 " has died: " + strsignal(WTERMSIG(status)));
    }
  }

  void receiveSets() {
    for (pollfd event{worker_.socket, POLLIN, 0};
         worker_.socket != nullptr && poll(&event, 1, 0) == 1;) {
      auto received = receiveDescriptors(worker_.socket);
      bool isLast = received.size() <= SupervisedFd::PROGRAM;
      if (received.size() >= SupervisedFd::PROGRAM) {
        set_ = kj::mv(received);
        worker_.hasSentSet = true;
      }
      if (isLast) worker_.socket = nullptr;
    }
  }

  void forwardSignals() {
    for (signalfd_siginfo info{}; read(signals_, &info, sizeof info) == sizeof info;) {
      if (info.ssi_signo == SIGCHLD) continue;
      endSignal_ = static_cast<int>(info.ssi_signo);
      if (!worker_.status) kill(worker_.pid, endSignal_);
    }
  }

  bool mayRestart() {
    if (set_.size() <= SupervisedFd::PROGRAM) return false;
    if (!worker_.hasSentSet && WIFEXITED(*worker_.status)) {
      logError(
          "the mount ends: it was unmounted meanwhile, its state is damaged, or its program cannot "
          "start");
      return false;
    }
    std::erase_if(recentCrashes_, [](auto& since) { return since.ms() >= kCrashWindowMs; });
    recentCrashes_.emplace_back();
    if (recentCrashes_.size() <= options_.crashesPerMinute) return true;
    logError("the mount ends after " + std::to_string(recentCrashes_.size()) +
             " crashes within a minute; mount it again");
    return false;
  }

  void restart() {
    ++crashes_;
    auto socket = fork();
    if (socket == nullptr) return;
    if (endSignal_ != 0) kill(getpid(), endSignal_);  // it stays blocked until the mount is served
    sigprocmask(SIG_SETMASK, &workerMask_, nullptr);
    std::vector<int> inherited{socket};
    inherited.insert(inherited.end(), set_.begin(), set_.end());
    auto variable = kRestartVariable + ("=" + std::to_string(crashes_));
    for (int fd : inherited) variable += " " + std::to_string(fd);
    executeAgain(set_[SupervisedFd::PROGRAM], arguments_, {variable}, inherited);
    _exit(kExitFailed);
  }

  void endMount() {
    // What a Guard does. After an ordinary end there is neither connection nor session.
    if (set_.empty()) return;
    (void)!write(set_[SupervisedFd::ABORT], "1", 1);
    SessionId session(sessionInPage(set_[SupervisedFd::GUARD_PAGE]));
    set_.clear();
    auto& names = options_.nameservers;
    // If this fails, the session times out.
    if (session)
      (void)kj::runCatchingExceptions([&]() { tellDeath(session, names, groupMemoryFor(names)); });
    siginfo_t ended{};
    if (!worker_.status) waitid(P_PID, worker_.pid, &ended, WEXITED | WNOWAIT);
    reap();
  }

  void logError(const std::string& text) {
    // The file is opened each time, since the worker rotates it. It may be gone.
    (void)kj::runCatchingExceptions([&]() {
      Log(options_.log).logMessage(kj::LogSeverity::ERROR, __FILE__, __LINE__, 0, kj::str(text));
    });
  }

  const SupervisorOptions& options_;
  const std::vector<std::string> arguments_ = ownArguments();
  Worker worker_;
  std::set<pid_t> unreaped_;
  std::vector<kj::AutoCloseFd> set_;
  kj::AutoCloseFd signals_;
  sigset_t workerMask_{};
  int endSignal_ = 0;
  uint32_t crashes_ = 0;
  std::list<Stopwatch> recentCrashes_;
};

}  // namespace

bool allowSharedMemory(uint64_t bytes) {
  // The kernel counts it as a file.
  rlimit size{};
  KJ_SYSCALL(getrlimit(RLIMIT_FSIZE, &size));
  if (size.rlim_max < std::max<rlim_t>(bytes, rlim_t{1} << 30)) return false;
  size.rlim_cur = size.rlim_max;
  KJ_SYSCALL(setrlimit(RLIMIT_FSIZE, &size));
  return true;
}

kj::AutoCloseFd forkWorker(const SupervisorOptions& options) {
  signal(SIGCHLD, SIG_DFL);  // if it were ignored, no child could be waited for
  Supervisor supervisor(options);
  auto socket = supervisor.fork();
  if (socket == nullptr) _exit(supervisor.run());
  receiveDescriptors(socket);  // by now it has detached
  return socket;
}

std::optional<WorkerRestart> WorkerRestart::find() {
  std::istringstream numbers(takeVariable(kRestartVariable));
  WorkerRestart restart;
  int fd = -1;
  if (!(numbers >> restart.crashes >> fd)) return std::nullopt;
  restart.socket = kj::AutoCloseFd(fd);
  while (numbers >> fd) {
    bool isLibrary = restart.descriptors.size() > SupervisedFd::PROGRAM && isPathDescriptor(fd);
    (isLibrary ? restart.libraries : restart.descriptors).emplace_back(fd);
  }
  return restart;
}

}  // namespace dfs
