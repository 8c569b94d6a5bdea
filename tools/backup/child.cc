#include "tools/backup/child.h"

#include "common/host/descriptors.h"
#include "common/host/launch.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

namespace dfs {
namespace {

constexpr uint64_t kChildPollMs = 20;
constexpr int kExitCannotExecute = 126, kExitNoSuchProgram = 127, kExitBySignal = 128;

enum class StartStep { NAMESPACE, MOUNT, DIRECTORY, EXEC };

struct StartFailure {
  StartStep step;
  int error;
};

class ChildStarter {
  // All is prepared before the fork: other threads may hold the allocator's locks.
 public:
  explicit ChildStarter(const ChildSpec& spec)
      : spec_(spec),
        uidMap_(std::to_string(geteuid()) + " " + std::to_string(geteuid()) + " 1"),
        gidMap_(std::to_string(getegid()) + " " + std::to_string(getegid()) + " 1") {
    std::error_code ignored;
    auto current = std::filesystem::current_path(ignored).string();
    if (!spec.covered.empty() && (current + "/").starts_with(spec.covered + "/"))
      directory_ = current;
  }

  StartFailure exec(int toParent) {  // in the child
    if (spec_.isService) {
      setsid();
      dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    }
    if (!spec_.cover.empty()) {
      if (!enterNamespace()) return {StartStep::NAMESPACE, errno};
      if (mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr) != 0 ||
          mount(spec_.cover.c_str(), spec_.covered.c_str(), nullptr, MS_BIND, nullptr) != 0)
        return {StartStep::MOUNT, errno};
      namespaceFds_[0] = open("/", O_PATH | O_CLOEXEC);
      namespaceFds_[1] = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
      if (!sendDescriptors(toParent, namespaceFds_)) return {StartStep::MOUNT, errno};
      if (!directory_.empty() && chdir(directory_.c_str()) != 0)
        return {StartStep::DIRECTORY, errno};
    }
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (getppid() != parent_) _exit(kExitFailed);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, nullptr);
    ::signal(SIGPIPE, SIG_DFL);
    execvp(argv_[0], argv_.data());
    return {StartStep::EXEC, errno};
  }

  [[noreturn]] void fail(StartFailure failure) const {
    std::string reason = strerror(failure.error);
    switch (failure.step) {
      case StartStep::NAMESPACE:
        failCommand(kExitDenied, "no mount namespace can be created (" + reason +
                                     "); run it as root, or allow user namespaces");
      case StartStep::MOUNT:
        failCommand(kExitFailed,
                    "the snapshot cannot be mounted on " + spec_.covered + ": " + reason);
      case StartStep::DIRECTORY:
        failCommand(kExitFailed, directory_ + " cannot be entered in the snapshot: " + reason);
      case StartStep::EXEC:
        break;
    }
    failCommand(failure.error == ENOENT ? kExitNoSuchProgram : kExitCannotExecute,
                spec_.argv[0] + ": " + reason);
  }

 private:
  static bool writeSetting(const char* path, std::string_view text) {
    kj::AutoCloseFd file(open(path, O_WRONLY | O_CLOEXEC));
    return write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  }

  bool enterNamespace() const {
    if (geteuid() == 0) return unshare(CLONE_NEWNS) == 0;
    return unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0 &&
           writeSetting("/proc/self/setgroups", "deny") &&
           writeSetting("/proc/self/uid_map", uidMap_) &&
           writeSetting("/proc/self/gid_map", gidMap_);
  }

  const ChildSpec& spec_;
  const pid_t parent_ = getpid();
  const std::string uidMap_, gidMap_;
  const std::vector<char*> argv_ = argvOf(spec_.argv);
  std::vector<int> namespaceFds_{-1, -1};
  std::string directory_;  // the working directory, if it gets covered
};

}  // namespace

ChildProcess::ChildProcess(Clock& clock, const ChildSpec& spec) : clock_(clock) {
  ChildStarter starter(spec);
  int ends[2];
  KJ_SYSCALL(pipe2(ends, O_CLOEXEC));
  kj::AutoCloseFd readEnd(ends[0]), writeEnd(ends[1]);
  KJ_SYSCALL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends));
  kj::AutoCloseFd fromChild(ends[0]), toParent(ends[1]);
  KJ_SYSCALL(pid_ = fork());
  StartFailure failure{};
  if (pid_ == 0) {
    failure = starter.exec(toParent);
    _exit(write(writeEnd, &failure, sizeof failure) < 0 ? kExitFailed : kExitCannotExecute);
  }
  writeEnd = nullptr;
  toParent = nullptr;
  if (auto fds = receiveDescriptors(fromChild); fds.size() == 2)
    namespace_ = {kj::mv(fds[0]), kj::mv(fds[1])};
  ssize_t bytes = 0;
  KJ_SYSCALL(bytes = read(readEnd, &failure, sizeof failure));
  if (bytes == 0) return;
  waitpid(pid_, nullptr, 0);
  starter.fail(failure);
}

ChildProcess::~ChildProcess() noexcept {
  signal(SIGTERM);
}

void ChildProcess::signal(int number) {
  if (!exitCode()) kill(pid_, number);
}

std::optional<int> ChildProcess::exitCode() {
  int status = 0;
  if (!exitCode_ && waitpid(pid_, &status, WNOHANG) == pid_)
    exitCode_ = WIFEXITED(status) ? WEXITSTATUS(status) : kExitBySignal + WTERMSIG(status);
  return exitCode_;
}

Task<int> ChildProcess::ended() {
  while (!exitCode()) co_await clock_.sleep(kChildPollMs);
  co_return *exitCode_;
}

}  // namespace dfs
