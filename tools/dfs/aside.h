#pragma once
// Forks a child process for work that accesses a mount. If the mount is stopped, or its servers are
// unreachable, the access blocks, and the process may not even be killable until the mount answers.
//
// Thread: main's. Owner: the caller that wants the result. Destroying the object abandons the work.

#include <kj/common.h>
#include <kj/io.h>
#include <sys/types.h>

#include <functional>
#include <string>

namespace dfs {

class Aside {
 public:
  explicit Aside(const std::function<std::string()>& work);
  ~Aside();
  KJ_DISALLOW_COPY(Aside);

  kj::Maybe<std::string> within(uint64_t ms);
  // Waits up to `ms` for the result of the work. Returns null if the work has not finished;
  // within() may then be called again.

 private:
  pid_t pid_ = 0;  // Zero once the child has ended.
  kj::AutoCloseFd result_;
  std::string got_;
};

}  // namespace dfs
