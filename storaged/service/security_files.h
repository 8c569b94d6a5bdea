#pragma once
// Keeps on a store's disk whether the cluster is secure and which machines are revoked, so that
// neither a metadata restore nor a lost key can undo these facts (A12).
//
// Thread: the loop's. Owner: StorageServer, which makes one call at a time. If the network has no
// Trust, load() does nothing and isBehind() is false.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/base/identity.h"

#include <set>

namespace dfs {

class SecurityFiles {
 public:
  explicit SecurityFiles(Env& env) : env_(env) {}

  Task<void> load();  // Reads the files into Trust. Call it before the store listens.
  bool isBehind() const;
  Task<void> save();
  // Writes what Trust has learned since the last load() or save(). A failure is logged, and the
  // next call tries again.

 private:
  Task<Errno> write(const char* name, uint64_t offset, std::string bytes);

  Env& env_;
  bool closed_ = false;
  std::set<MachineId> revoked_;
  uint64_t revokedBytes_ = 0;
};

}  // namespace dfs
