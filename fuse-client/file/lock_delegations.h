#pragma once
// The files whose POSIX locks this mount decides without the name server (G13): asks for that right where locks are frequent, and gives it
// back with the locks that are held then. The locks themselves are in Locks.
//
//   none -> asked for -> held -> being returned -> none
//
// Thread: the loop's. Owner: Locks. Times are bootMs.
// Invariants:
//   1. No lock RPC of a file is in flight from when it is asked for until it has been returned.
//   2. A delegation ends with its connection; the next claims return it.

#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/lock_client.h"

#include <map>

namespace dfs {

class LockDelegations {
 public:
  using LocksOf = kj::Function<std::vector<FileLock>(InodeId)>;  // the POSIX locks that are held

  LockDelegations(Env& env, Session& session, OpLog& oplog, LockClient& server, LocksOf locksOf,
                  kj::TaskSet& tasks)
      : env_(env),
        session_(session),
        oplog_(oplog),
        server_(server),
        locksOf_(kj::mv(locksOf)),
        tasks_(tasks) {}
  KJ_DISALLOW_COPY(LockDelegations);

  bool isDue(InodeId ino);  // counts an operation on its locks; true: there have been many
  void ask(InodeId ino);    // REQUIRES: isDue(), and no operation on its locks is under way
  void giveBack(InodeId ino);

  bool covers(InodeId ino) const { return all_.contains(ino); }  // in any state but none
  bool isHeld(InodeId ino) const;
  kj::Promise<void> changed() { return changed_.next(); }  // one of these two, of some file

  void used(InodeId ino, bool tookLock);  // REQUIRES: isHeld()
  bool tookLock(InodeId ino) const;       // under the delegation that is held now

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
