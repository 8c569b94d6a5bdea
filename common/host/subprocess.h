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

int awaitExit(pid_t child);  // Returns the exit code, or 128 + N if signal N ended the child.

struct ProgramResult {
  std::optional<int> exitCode = 0;
  // Absent if the program timed out, and was killed with its process group.

  std::string lastLine = {};  // The last line of the program's output.

  bool ok() const { return exitCode == 0; }
};

ProgramResult runProgram(std::vector<std::string> argv, uint32_t timeoutMs = 0);
// Runs the program and waits for it to exit. A timeout of zero means no limit. argv[0] is a path,
// or is looked up as by programBeside().

}  // namespace dfs
