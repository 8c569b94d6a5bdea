#pragma once
// WebDAV's write locks, the same on all gateways. A lock is on a path, so it outlasts the
// replacement of a file and does not follow a move. Programs on mounts do not see it.
//
// Thread: the loop's. Owner: the gateway. Errors: thrown as a Refusal.

#include "tools/gateway/state/state.h"

namespace dfs::gateway {

struct DavLock {
  std::string id;  // A UUID.
  Names path;      // From the cluster's root.
  uint32_t uid = 0;
  bool deep = false;
  bool shared = false;
  int64_t expires = 0;  // In seconds since 1970.
  std::string owner;    // The XML with which the client has described itself.

  std::string token() const { return "urn:uuid:" + id; }
  bool covers(const Names& other) const { return deep ? isWithin(other, path) : other == path; }
};

inline constexpr const char* kLockTableSubject = "locks";
// The subject of the Turn (turn.h) that guards the table of locks.

class DavLocks {
 public:
  explicit DavLocks(State& state) : state_(state) {}

  Task<std::vector<DavLock>> around(Names path);
  // Returns the unexpired locks at, above and below the path.

  Task<void> remove(const DavLock& lock) { return state_.erase(Shelf::LOCKS, lock.id); }
  Task<void> removeWithin(Names path);

  // REQUIRES: for the next three, the caller holds the Turn of kLockTableSubject.
  Task<DavLock> add(DavLock lock);
  // Gives the lock its id, and stores it. Refuses with 423 on a conflict, and with 507 if its user
  // has 1024 locks.

  Task<void> store(const DavLock& lock);
  Task<void> removeExpired();

 private:
  Task<void> load();

  State& state_;
  std::vector<DavLock> table_;
  std::pair<InodeId, Time> loaded_;
  // The inode and ctime of the directory of locks, from before table_ was read.
};

}  // namespace dfs::gateway
