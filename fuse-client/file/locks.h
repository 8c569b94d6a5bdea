#pragma once
// Takes and releases this mount's file locks, at the name server or under a delegation.
//
// Thread: the loop's. Owner: the Client; outlives its tasks.
// Invariants:
//   1. What is claimed at an attach is what programs were told that they hold, less what they are
//      giving up: a range goes from `held` before its unlocking is sent, and comes in with the answer.
//   2. Operations of one owner whose ranges overlap go one after the other, so that no repeat undoes
//      what came later. One that waits is called back from the name server for the sake of a later one
//      that does not, and asked for again after it.
//   3. An operation goes on here when its caller has gone: a lock that was given to nobody is given
//      back, to what the owner had before.
//   4. Locks of a session that ended are `lost` until their range is locked anew or unlocked, or the
//      file is closed (S3). So are broken ones, which also stay `held` until their I/O has ended (G16).

#include "fuse-client/file/lock_delegations.h"
#include "fuse-client/file/lock_holders.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/lock_client.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

class Locks {
 public:
  Locks(Env& env, Session& session, OpLog& oplog, kj::TaskSet& tasks);
  ~Locks() noexcept(false);
  KJ_DISALLOW_COPY(Locks);

  kj::Promise<Errno> set(FileHandle via, FileLock lock, bool wait, kj::Promise<void> interrupted);
  // As Vfs::lock. Unlocking is done at once while the name server is away: what is not claimed is
  // not held.
  kj::Promise<Outcome<FileLock>> test(FileLock lock);
  Task<Outcome<LockBlocker>> blockerOf(FileLock lock);  // as in Vfs
  kj::Promise<void> close(InodeId ino, uint64_t owner);
  // A descriptor of the owner's process has been closed: its POSIX locks on the file go.
  kj::Promise<void> release(FileHandle via);
  // The last descriptor of an open file: its flock goes, and all else that was locked through it.
  LockHolders& holders() { return holders_; }
  const LockHolders& holders() const { return holders_; }

  bool isUndisturbed(InodeId ino) const { return delegations_.tookLock(ino); }
  // No other mount can have held a POSIX lock of it since this one last took one.

  void recall(InodeId ino) { delegations_.giveBack(ino); }

  struct BreakSteps {
    kj::Function<kj::Promise<void>()> beforeLoss;
    kj::Function<kj::Promise<void>(bool wasExclusive)> beforeUnlock;  // new I/O fails by now
  };
  void breakLocks(const FileLock& named, BreakSteps steps);
  // As Callback.breakLocks. Ignored while that owner's locks are being broken.

  void suspendDowngrades();
  // While a wait for a read lock is at the name server, its owner's write locks in that range may
  // become read locks at any moment, so they cannot be claimed. This takes such waits back, until:
  void resumeDowngrades();

 private:
  using Operation = LockHolders::Operation;
  using Holder = LockHolders::Holder;
  class Asker;

  void start(kj::Own<Holder> holder, kj::Own<Operation> op);
  Task<void> run(kj::Own<Holder> holder, kj::Own<Operation> op);
  Task<void> runBreak(kj::Own<Holder> holder, kj::Own<Operation> op, BreakSteps steps);
  bool decideHere(Holder& holder, Operation& op);
  // Under a delegation. False: wait until that changes.
  void granted(Holder& holder, Operation& op);
  void askForDelegation(InodeId ino);                // if it is due
  Task<Outcome<FileLock>> findBlocker(FileLock lock);
  kj::Promise<capnp::Response<schema::Session::TestLockResults>> askBlocker(const FileLock& lock);
  Task<Errno> send(Holder& holder, Operation& op);
  Task<void> undoGrant(kj::Own<Holder> holder, FileLock lock);
  kj::Promise<void> unlockAll(kj::Own<Holder> holder);
  kj::Maybe<Operation&> inTheWay(Holder& holder, const Operation& op);
  void callBack(Operation& op);
  void interrupt(Operation& op);
  void lowerFor(Holder& holder, Operation& op);
  void refused(Holder& holder, Operation& op);

  Env& env_;
  Session& session_;
  OpLog& oplog_;
  LockHolders holders_;
  LockClient server_;
  LockDelegations delegations_;
  kj::TaskSet& tasks_;
  bool suspendsDowngrades_ = false;
  Signal resumed_;
};

}  // namespace dfs
