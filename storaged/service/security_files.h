#pragma once
// What a store knows of a secure cluster, on its disk, so that neither restored metadata nor a lost key can undo it (A12).
//
// Thread: the loop's. Owner: StorageServer. One call at a time. Does nothing if the network has no Trust.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/base/identity.h"

#include <set>

namespace dfs {

class SecurityFiles {
 public:
  explicit SecurityFiles(Env& env) : env_(env) {}

  Task<void> load();  // into Trust, before the store listens
  bool isBehind() const;
  Task<void> save();
  // What Trust has learned since. A failure is logged, and left to the next call.

 private:
  Task<Errno> write(const char* name, uint64_t offset, std::string bytes);

  Env& env_;
  bool closed_ = false;
  std::set<MachineId> revoked_;
  uint64_t revokedBytes_ = 0;
};

}  // namespace dfs
