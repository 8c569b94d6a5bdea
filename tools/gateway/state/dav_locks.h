#pragma once
// WebDAV's write locks, the same on all gateways. A lock is on a path, so it outlasts the
// replacement of a file and does not follow a move. Programs on mounts do not see it.
//
// Thread: the loop's. Owner: the gateway. Errors: refusals.

#include "tools/gateway/state/state.h"

namespace dfs::gateway {

struct DavLock {
  std::string id;  // a UUID
  Names path;      // from the cluster's root
  uint32_t uid = 0;
  bool deep = false;
  bool shared = false;
  int64_t expires = 0;  // seconds since 1970
  std::string owner;    // XML, as the client has described itself

  std::string token() const { return "urn:uuid:" + id; }
  bool covers(const Names& other) const { return deep ? isWithin(other, path) : other == path; }
};

inline constexpr const char* kLockTableSubject = "locks";  // of the turn

class DavLocks {
 public:
  explicit DavLocks(State& state) : state_(state) {}

  Task<std::vector<DavLock>> around(Names path);  // those in force at, above and below it
  Task<void> remove(const DavLock& lock) { return state_.erase(Shelf::LOCKS, lock.id); }
  Task<void> removeWithin(Names path);

  // REQUIRES: the turn of kLockTableSubject.
  Task<DavLock> add(DavLock lock);  // gives it its id. 423: a conflict; 507: its user has 1024
  Task<void> store(const DavLock& lock);
  Task<void> removeExpired();

 private:
  Task<void> load();

  State& state_;
  std::vector<DavLock> table_;
  std::pair<InodeId, Time> loaded_;  // the shelf and its ctime, before table_ was read
};

}  // namespace dfs::gateway
