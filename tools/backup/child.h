#pragma once
// A child process of `dfs snapshot run`, which is terminated when that command ends.
//
// Thread: main's, which runs the loop. Errors: thrown as failCommand() does.

#include "common/async/task.h"
#include "common/base/env.h"

#include <kj/io.h>
#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

namespace dfs {

struct ChildSpec {
  std::vector<std::string> argv;  // argv[0] is looked up in PATH.
  bool isService = false;  // If it is set, the terminal's signals and input do not reach the child.

  // If these are set, the child gets a mount namespace of its own, in which `cover` is mounted on
  // `covered`. For an ordinary user this requires a user namespace too.
  std::string cover = {}, covered = {};
};

struct ChildNamespace {
  // While these descriptors are open, the namespace keeps its mounts, even after the child has
  // ended.
  kj::AutoCloseFd root;        // The namespace's root, opened with O_PATH.
  kj::AutoCloseFd mountTable;  // The child's /proc/self/mountinfo.
};

class ChildProcess {
 public:
  ChildProcess(Clock& clock, const ChildSpec& spec);
  // Throws with exit code 127 if there is no such program, and 126 if it cannot be executed.
  ~ChildProcess() noexcept;
  // Sends SIGTERM, and does not wait. The child also gets SIGTERM if this process dies.

  KJ_DISALLOW_COPY(ChildProcess);

  void signal(int number);
  std::optional<int> exitCode();
  // Returns null while the child runs, and 128 + N if signal N has ended it.

  Task<int> ended();
  ChildNamespace takeNamespace() { return kj::mv(namespace_); }
  // The descriptors are open only if ChildSpec::cover was set.

 private:
  Clock& clock_;
  pid_t pid_ = 0;
  std::optional<int> exitCode_;
  ChildNamespace namespace_;
};

}  // namespace dfs
