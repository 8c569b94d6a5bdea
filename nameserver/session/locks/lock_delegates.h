#pragma once
// Which session decides on the POSIX locks of which file by itself (G13). What LockTable has of such a file is out of date.
//
// Thread: the loop's. Owner: LockService. Memory only: a client's claims end its delegations. Times are bootMs.

#include "common/async/waiting.h"
#include "common/base/ids.h"
#include "common/base/limits.h"

#include <map>
#include <vector>

namespace dfs {

class LockDelegates {
 public:
  bool add(InodeId ino, SessionId session);
  // False: another has it, it was wanted lately, or the session has too many.
  void remove(InodeId ino);
  kj::Promise<void> removed() { return removed_.next(); }  // any

  SessionId of(InodeId ino) const;                                    // 0: nobody
  std::vector<InodeId> files(SessionId session = SessionId()) const;  // 0: of all

  void wanted(InodeId ino, uint64_t nowMs) { wantedAtMs_[ino] = nowMs; }  // by another session
  void tick(uint64_t nowMs);

 private:
  std::map<InodeId, SessionId> delegates_;
  std::map<SessionId, uint32_t> counts_;
  std::map<InodeId, uint64_t> wantedAtMs_;
  Signal removed_;
};

}  // namespace dfs
