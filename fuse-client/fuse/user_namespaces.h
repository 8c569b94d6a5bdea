#pragma once
// Determines over which file owners a thread's capabilities are effective, from /proc/TID/ns/user
// and the thread's id maps. Nothing is cached about a thread.
//
// Thread: the loop's. Owner: ProcCallerStatus.

#include "common/posix/capabilities.h"

#include <string>

namespace dfs {

class UserNamespaces {
 public:
  UserNamespaces();

  bool isInOurs(int32_t tid) const;
  // Also returns false if this process may not inspect the thread.

  CapabilityScope scopeOf(int32_t tid, uint64_t effective) const;

 private:
  const std::string own_;
};

}  // namespace dfs
