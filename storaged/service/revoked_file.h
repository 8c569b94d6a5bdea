#pragma once
// The machines that this store knows to be revoked, on its disk, so that restoring the metadata cannot readmit them (A12).
//
// The file `revoked` is a sequence of 16-byte ids, and only grows. A crash may leave part of the last one, which is written again.
//
// Thread: the loop's. Owner: Heartbeat. REQUIRES: the network has a Trust; one call at a time.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/base/identity.h"

#include <set>

namespace dfs {

class RevokedFile {
 public:
  explicit RevokedFile(Env& env) : env_(env) {}

  Task<void> load();  // into Trust
  bool isBehind() const;
  Task<void>
  save();  // what Trust has learned since; a failure is logged, and left to the next call

 private:
  Env& env_;
  std::set<MachineId> saved_;
  uint64_t bytes_ = 0;
};

}  // namespace dfs
