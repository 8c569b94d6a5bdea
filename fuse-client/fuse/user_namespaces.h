#pragma once
// Over which owners a thread's capabilities count, from /proc/TID/ns/user and its id maps. Nothing is cached about a thread.
//
// Thread: the loop's. Owner: ProcCallerStatus.

#include "common/posix/capabilities.h"

#include <string>

namespace dfs {

class UserNamespaces {
 public:
  UserNamespaces();

  bool isInOurs(int32_t tid) const;  // false also if this process may not look
  CapabilityScope scopeOf(int32_t tid, uint64_t effective) const;

 private:
  const std::string own_;
};

}  // namespace dfs
