#pragma once
// Records lock delegations: which session decides by itself on the POSIX locks of which file (G13).
// LockTable's entries for such a file are out of date.
//
// Thread: the loop's. Owner: LockService. The state is in memory only, because a client's reclaim
// ends its delegations. Times are bootMs.

#include "common/async/waiting.h"
#include "common/base/ids.h"
#include "common/base/limits.h"

#include <map>
#include <vector>

namespace dfs {

class LockDelegates {
 public:
  bool add(InodeId ino, SessionId session);
  // Returns false if another session has the delegation, another session wanted the file lately, or
  // this session has too many delegations.
  void remove(InodeId ino);
  kj::Promise<void> removed() { return removed_.next(); }  // Resolves when any delegation ends.

  SessionId of(InodeId ino) const;  // Returns 0 if the file is not delegated.
  std::vector<InodeId> files(SessionId session = SessionId()) const;
  // Returns the files that are delegated to the session, or to any session if `session` is 0.

  void wanted(InodeId ino, uint64_t nowMs) { wantedAtMs_[ino] = nowMs; }
  // Notes that a session other than the delegate wants the file's locks.
  void tick(uint64_t nowMs);

 private:
  std::map<InodeId, SessionId> delegates_;
  std::map<SessionId, uint32_t> counts_;
  std::map<InodeId, uint64_t> wantedAtMs_;
  Signal removed_;
};

}  // namespace dfs
