#pragma once
// Tracks lock delegations: the files whose POSIX locks this mount decides without the name
// server (G13). It requests a delegation where locks are frequent, and returns it together with the
// locks that are held at that time. The locks themselves are in Locks.
//
//   none -> asked for -> held -> being returned -> none
//
// Thread: the loop's. Owner: Locks. Times are bootMs.
// Invariants:
//   1. No lock RPC for a file is in flight from the request for its delegation until the return.
//   2. A delegation ends with its connection; reclaiming locks after the reconnect returns it.

#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/lock_client.h"

#include <map>

namespace dfs {

class LockDelegations {
 public:
  using LocksOf = kj::Function<std::vector<FileLock>(InodeId)>;
  // Returns the POSIX locks that are held on a file.

  LockDelegations(Env& env, Session& session, OpLog& oplog, LockClient& server, LocksOf locksOf,
                  kj::TaskSet& tasks)
      : env_(env),
        session_(session),
        oplog_(oplog),
        server_(server),
        locksOf_(kj::mv(locksOf)),
        tasks_(tasks) {}
  KJ_DISALLOW_COPY(LockDelegations);

  bool isDue(InodeId ino);
  // Counts a lock operation on the file. Returns true if a delegation should be requested.

  void ask(InodeId ino);  // REQUIRES: isDue(), and no operation on the file's locks is in progress.
  void giveBack(InodeId ino);

  bool covers(InodeId ino) const { return all_.contains(ino); }
  // Returns whether the file is in any state but "none".

  bool isHeld(InodeId ino) const;
  kj::Promise<void> changed() { return changed_.next(); }
  // Resolves when covers() or isHeld() may have changed for some file.

  void used(InodeId ino, bool tookLock);  // REQUIRES: isHeld()
  bool tookLock(InodeId ino) const;
  // Returns whether a lock was taken under the current delegation.

 private:
  struct Delegation {
    uint64_t connection = 0;
    uint64_t usedMs = 0;
    bool held = false;
    bool leaving = false;
    bool tookLock = false;
    Signal recalled;
  };
  struct Recent {
    int32_t operations = 0;
    uint64_t lastMs = 0;
  };

  Task<void> run(InodeId ino);
  Task<void> keep(InodeId ino);
  bool isConnected(const Delegation& one) const;

  Env& env_;
  Session& session_;
  OpLog& oplog_;
  LockClient& server_;
  LocksOf locksOf_;
  kj::TaskSet& tasks_;

  std::map<InodeId, Delegation> all_;
  std::map<InodeId, Recent> recent_;
  Signal changed_;
};

}  // namespace dfs
