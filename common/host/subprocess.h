#pragma once
// Starts other programs. launch.h starts daemons.
//
// Thread: any; the calls block. Errors: they throw if the program cannot be started.

#include <sys/types.h>
#include <unistd.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace dfs {

struct StandardStreams {
  int input = STDIN_FILENO, output = STDOUT_FILENO, errors = STDERR_FILENO;
};

pid_t spawn(const std::vector<std::string>& argv, StandardStreams streams = {});
// argv[0] is a path, or is looked up in PATH. The child has no other descriptor, and no blocked
// signal. This does not fork, which would make all memory copy-on-write.

int awaitExit(pid_t child);  // its exit code, or 128 + N after signal N

struct ProgramResult {
  std::optional<int> exitCode = 0;  // none: it timed out, and was killed with its process group
  std::string lastLine = {};        // of its output

  bool ok() const { return exitCode == 0; }
};

ProgramResult runProgram(std::vector<std::string> argv, uint32_t timeoutMs = 0);
// Waits for its end; 0: without a limit. argv[0] is a path, or is looked up as by programBeside().

}  // namespace dfs
