#pragma once
// A program that is started for `dfs snapshot run`, and ends with it.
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
  std::vector<std::string> argv;  // the first is looked for in PATH
  bool isService = false;         // the terminal's signals and input do not reach it

  // If these are set, it gets a mount namespace of its own, in which `cover` is mounted on
  // `covered`. For an ordinary user that takes a user namespace too.
  std::string cover = {}, covered = {};
};

struct ChildNamespace {
  // As long as these are open it keeps its mounts, also once the child has ended.
  kj::AutoCloseFd root;        // O_PATH
  kj::AutoCloseFd mountTable;  // its mountinfo
};

class ChildProcess {
 public:
  ChildProcess(Clock& clock, const ChildSpec& spec);
  // Throws with 127 if there is no such program, and 126 if it cannot be executed.
  ~ChildProcess() noexcept;  // sends SIGTERM, as does the death of this process; does not wait
  KJ_DISALLOW_COPY(ChildProcess);

  void signal(int number);
  std::optional<int> exitCode();  // 128 + N after signal N; none while it runs
  Task<int> ended();
  ChildNamespace takeNamespace() { return kj::mv(namespace_); }  // if it has a cover

 private:
  Clock& clock_;
  pid_t pid_ = 0;
  std::optional<int> exitCode_;
  ChildNamespace namespace_;
};

}  // namespace dfs
