#include "common/host/subprocess.h"

#include "common/host/launch.h"
#include "common/host/stopwatch.h"

#include <kj/debug.h>
#include <kj/io.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <csignal>
#include <cstring>

namespace dfs {

pid_t spawn(const std::vector<std::string>& argv, StandardStreams streams) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  KJ_DEFER(posix_spawn_file_actions_destroy(&actions));
  int target = 0;
  for (int stream : {streams.input, streams.output, streams.errors}) {
    if (stream != target) posix_spawn_file_actions_adddup2(&actions, stream, target);
    ++target;
  }
  posix_spawn_file_actions_addclosefrom_np(&actions, target);

  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  KJ_DEFER(posix_spawnattr_destroy(&attributes));
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);

  pid_t pid = 0;
  int error =
      posix_spawnp(&pid, argv[0].c_str(), &actions, &attributes, argvOf(argv).data(), environ);
  if (error != 0) KJ_FAIL_REQUIRE("a program cannot be started", argv[0], strerror(error));
  return pid;
}

int awaitExit(pid_t child) {
  constexpr int kExitBySignal = 128;
  int status = 0;
  KJ_SYSCALL(waitpid(child, &status, 0));
  return WIFEXITED(status) ? WEXITSTATUS(status) : kExitBySignal + WTERMSIG(status);
}

ProgramResult runProgram(std::vector<std::string> argv, uint32_t timeoutMs) {
  constexpr uint32_t kPollMs = 10;
  kj::AutoCloseFd output(memfd_create("output", MFD_CLOEXEC));
  auto path = "/proc/self/fd/" + std::to_string(output.get());
  if (argv[0].find('/') == std::string::npos) argv[0] = programBeside(argv[0]);
  auto process = launch({kj::mv(argv), path});
  auto hasEnded = [&process]() { return !isAlive(process); };
  bool timesOut = timeoutMs != 0 && !pollUntil(timeoutMs, hasEnded, kPollMs);
  if (timesOut) kill(-process.pid, SIGKILL);
  int code = awaitExit(process.pid);
  if (timesOut) return {std::nullopt, "timed out; see `dfs status`"};
  return {code, lastWords(path, 0)};
}

}  // namespace dfs
