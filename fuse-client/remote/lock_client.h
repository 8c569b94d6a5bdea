#pragma once
// The RPCs that set file locks. They are not idempotent, so ordering and retries are up to the
// caller (file/locks.h).
//
// Thread: the loop's. Owner: Locks.

#include "fuse-client/remote/session.h"

namespace dfs {

class LockClient {
 public:
  LockClient(Session& session, kj::TaskSet& tasks) : session_(session), tasks_(tasks) {}

  uint64_t newTicket() { return nextTicket_++; }
  Task<kj::Maybe<Errno>> lock(FileLock lock, bool wait, uint64_t ticket);
  // Makes one attempt. Returns null if the outcome is unknown or the request was not processed. If
  // the session is detached by then, the claims of the next attach decide whether the lock is held.
  // REQUIRES: the session is attached.
  void cancel(uint64_t ticket);
  // Cancels a waiting lock(), whose result tells whether the lock was granted first.

  Task<kj::Maybe<Errno>> delegate(InodeId ino);
  Task<kj::Maybe<Errno>> giveBack(InodeId ino, const std::vector<FileLock>& held);
  // Both have the same results and requirements as lock().

 private:
  template <typename Results> Task<kj::Maybe<Errno>> outcomeOf(capnp::RemotePromise<Results> call);

  Session& session_;
  kj::TaskSet& tasks_;
  uint64_t nextTicket_ = 1;
};

}  // namespace dfs
