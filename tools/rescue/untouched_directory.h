#pragma once
// A daemon's data directory, to be opened by the daemon's own code without a byte of it changing: what a start writes, replaying its log,
// stays in memory. So the disk may be mounted read-only, or be about to fail.
//
// Thread: the loop's; reads block it. Owner: a rescue; outlives what was opened on it.

#include "common/base/env.h"

#include <string>

namespace dfs {

class UntouchedDirectory {
 public:
  UntouchedDirectory(Env& host, const std::string& path);
  // Throws a command's failure if it is not there, or a daemon is at work in it; none can start there while this lives.
  KJ_DISALLOW_COPY(UntouchedDirectory);

  const std::string& path() const { return path_; }
  bool has(const char* name) const;
  Env& env() { return env_; }

 private:
  const std::string path_;
  kj::Own<Disk> disk_;
  Env env_;
};

}  // namespace dfs
