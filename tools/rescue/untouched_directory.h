#pragma once
// Lets a daemon's own code open its data directory without changing a byte of it. Whatever the
// start writes, as when it replays its log, stays in memory. So the disk may be mounted read-only,
// or be about to fail.
//
// Thread: the loop's. Reads block the loop.
// Owner: a rescue. The object outlives whatever was opened on it.

#include "common/base/env.h"

#include <string>

namespace dfs {

class UntouchedDirectory {
 public:
  UntouchedDirectory(Env& host, const std::string& path);
  // Throws as failCommand() does if the directory is missing, or a daemon is running in it. No
  // daemon can start there while this object lives.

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
