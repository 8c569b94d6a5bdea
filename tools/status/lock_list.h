#pragma once
// File locks as Admin.locks lists them, for `dfs locks` and the gateway.
//
// Thread: any; values only.

#include "tools/status/load_text.h"

#include <rpc-schema/admin.capnp.h>

namespace dfs {

struct ListedLock {
  uint64_t ino;
  std::string path;  // Empty if the file was removed.
  std::string host, mount;
  int64_t pid;
  std::string call, kind;
  uint64_t start;
  std::optional<uint64_t> end;  // Not set if the lock reaches to the end of the file, however far.
  bool waiting;
  std::string since;
  std::optional<uint32_t> uid;  // It is absent if the mount has not named a user.
  uint64_t session, owner;
};

std::vector<ListedLock> listedLocks(capnp::List<schema::Admin::Lock>::Reader locks);
// Converts the locks of one answer of Admin.locks.

std::string lockRangeText(const ListedLock& lock);  // "all", "0-99"
std::string locksJson(const std::vector<ListedLock>& locks, const UserNamer& nameOfUser,
                      bool more = false);
// Returns one line. `more` means that the list is incomplete.

}  // namespace dfs
