#include "fuse-client/process/succession.h"

#include "common/async/waiting.h"
#include "common/cluster/versions.h"
#include "common/host/descriptors.h"
#include "common/host/launch.h"
#include "common/host/subprocess.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <fstream>
#include <set>

namespace dfs {
namespace {

constexpr const char* kStateVariable = "DFS_REMOUNT_STATE";
constexpr const char* kFailureVariable = "DFS_REMOUNT_FAILURE";
constexpr auto kCheckLimit = 15 * kj::SECONDS;
constexpr uint64_t kVerdictBytesMax = 4096;

int executeProgram(const std::string& program, const std::vector<std::string>& arguments,
                   std::vector<std::string> variables, const std::vector<int>& descriptors) {
  std::set<std::string> replaced;
  auto nameOfVariable = [](const std::string& one) { return one.substr(0, one.find('=')); };
  for (auto& variable : variables) replaced.insert(nameOfVariable(variable));
  for (char** variable = environ; *variable != nullptr; ++variable) {
    if (!replaced.contains(nameOfVariable(*variable))) variables.emplace_back(*variable);
  }
  for (int fd : descriptors) fcntl(fd, F_SETFD, 0);
  execve(program.c_str(), argvOf(arguments).data(), argvOf(variables).data());
  int reason = errno;
  for (int fd : descriptors) fcntl(fd, F_SETFD, FD_CLOEXEC);
  return reason;
}

std::vector<std::string> stateVariables(int stateFile, const std::string& failure) {
  return {kStateVariable + ("=" + std::to_string(stateFile)), kFailureVariable + ("=" + failure)};
}

std::vector<int> stateDescriptors(int stateFile, schema::MountState::Reader state) {
  std::vector<int> all{stateFile};
  for (int fd : state.getDescriptors()) all.push_back(fd);
  return all;
}

}  // namespace

std::vector<std::string> ownArguments() {
  std::vector<std::string> arguments;
  std::ifstream commandLine("/proc/self/cmdline");
  for (std::string word; std::getline(commandLine, word, '\0');) arguments.push_back(word);
  return arguments;
}

int executeAgain(int program, const std::vector<std::string>& arguments,
                 std::vector<std::string> variables, const std::vector<int>& descriptors) {
  auto libraries = descriptors;
  std::erase_if(libraries, [program](int fd) { return fd == program || !isPathDescriptor(fd); });
  if (!libraries.empty()) variables.push_back(preloadVariable(libraries));
  return executeProgram("/proc/self/fd/" + std::to_string(program), arguments,
                        kj::mv(variables), descriptors);
}

std::string takeVariable(const char* name) {
  const char* found = getenv(name);
  std::string value = found == nullptr ? "" : found;
  unsetenv(name);
  return value;
}

OutgoingState::OutgoingState() {
  get().setFormat(kMountStateFormat);
}

int OutgoingState::pass(int fd) {
  if (fd >= 0) descriptors_.push_back(fd);
  return fd;
}

Task<void> OutgoingState::checkWith(kj::LowLevelAsyncIoProvider& io, std::string program,
                                    kj::Function<void(pid_t)> started) {
  int ends[2];
  KJ_SYSCALL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends));
  kj::AutoCloseFd ours(ends[0]), theirs(ends[1]);
  capnp::writeMessageToFd(ours, message_);  // far smaller than the socket's buffer
  pid_t pid = spawn({program, kCheckTakeover}, {.input = theirs});
  started(pid);
  theirs = nullptr;
  auto stream = io.wrapSocketFd(kj::mv(ours));
  auto verdict = kj::evalNow([&]() { return stream->readAllText(kVerdictBytesMax); });
  auto answer = co_await attempt(io.getTimer().timeoutAfter(kCheckLimit, kj::mv(verdict)));
  kill(pid, SIGKILL);
  // Without blocking: it may be waiting for this mount.
  while (waitpid(pid, nullptr, WNOHANG) == 0) co_await io.getTimer().afterDelay(kj::MILLISECONDS);
  std::string reason;
  KJ_IF_MAYBE(text, answer.value) reason = text->cStr();
  KJ_REQUIRE(!reason.empty(), "the new program is no dfs-mount that can take over a running mount",
             program);
  KJ_REQUIRE(reason == kCanTakeOver, "the new program cannot take over", reason);
}

kj::AutoCloseFd OutgoingState::write() {
  kj::AutoCloseFd file(memfd_create("dfs-mount-state", MFD_CLOEXEC));
  KJ_REQUIRE(file != nullptr, "the state cannot be saved", strerror(errno));
  get().setDescriptors(kj::arrayPtr(descriptors_.data(), descriptors_.size()));
  capnp::writeMessageToFd(file, message_);
  lseek(file, 0, SEEK_SET);
  return file;
}

kj::Own<InheritedState> OutgoingState::inheritHere() {
  get().setPreviousProgramFd(-1);
  return kj::heap<InheritedState>(write(), "");
}

void OutgoingState::execute(const std::string& program, const Libraries& ownLibraries) {
  kj::AutoCloseFd self(open("/proc/self/exe", O_PATH | O_CLOEXEC));
  KJ_REQUIRE(self != nullptr, "the state cannot be saved", strerror(errno));
  get().setPreviousProgramFd(pass(self));
  for (auto& library : ownLibraries) pass(library);
  auto file = write();
  // The arguments stay, for those who find the mount by them.
  auto* reason = strerror(executeProgram(program, ownArguments(), stateVariables(file, ""),
                                         stateDescriptors(file, get())));
  KJ_FAIL_REQUIRE("the new program cannot be started", program, reason);
}

kj::Own<InheritedState> InheritedState::find() {
  auto file = takeVariable(kStateVariable);
  if (file.empty()) return {};
  return kj::heap<InheritedState>(kj::AutoCloseFd(std::stoi(file)), takeVariable(kFailureVariable));
}

InheritedState::InheritedState(kj::AutoCloseFd file, std::string failure)
    : file_(kj::mv(file)),
      failure_(kj::mv(failure)),
      message_(file_.get(), {.traversalLimitInWords = UINT64_MAX / 8}) {
  prctl(PR_SET_NAME, program_invocation_short_name);  // not that of the file, which may be a number
  resetPreloadVariable();
  for (int fd : get().getDescriptors()) descriptors_.emplace_back(fd);
}

void InheritedState::giveBack(const std::string& why) {
  if (!failure_.empty() || get().getPreviousProgramFd() < 0) return;
  lseek(file_, 0, SEEK_SET);
  executeAgain(get().getPreviousProgramFd(), ownArguments(),
               stateVariables(file_, "the new program gave up: " + why),
               stateDescriptors(file_, get()));
}

void requireKnownFormat(schema::MountState::Reader state) {
  if (state.getFormat() > kMountStateFormat) {
    refuseTooNew("the state of the running mount", state.getFormat(), kMountStateFormat,
                 "unmount it to go back to an older version");
  }
}

kj::AutoCloseFd copyOfDescriptor(int fd) {
  int copy = -1;
  if (fd >= 0) {
    KJ_SYSCALL(copy = fcntl(fd, F_DUPFD_CLOEXEC, 3));
  }
  return kj::AutoCloseFd(copy);
}

}  // namespace dfs
