#pragma once
// The file locks of this mount: what each owner holds, what is under way, and what was lost.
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
//      file is closed (S3).

#include "fuse-client/file/lock_delegations.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/lock_client.h"
#include "fuse-client/vfs/vfs.h"

#include <list>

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
  kj::Promise<void> close(InodeId ino, uint64_t owner);
  // A descriptor of the owner's process has been closed: its POSIX locks on the file go.
  kj::Promise<void> release(FileHandle via);
  // The last descriptor of an open file: its flock goes, and all else that was locked through it.
  bool lost(FileHandle via) const;
  // Locks that were taken through it have been lost.
  std::vector<InodeId> lostBy(uint32_t pid) const;  // files; pid 0: by anybody
  uint64_t eraOf(FileHandle via) const;
  // What is asked through it rests on locks of the session of that era, and must not be done by a
  // later one; 0: it does not.

  std::map<InodeId, LockSpan> heldBetween(uint64_t fromMs, uint64_t toMs) const;
  // Files on which this session may have held a lock at some time in that span of bootMs, each with a range that covers them.
  void forgetReleasedBefore(uint64_t ms);
  // No span will begin earlier.

  bool isUndisturbed(InodeId ino) const { return delegations_.tookLock(ino); }
  // No other mount can have held a POSIX lock of it since this one last took one.

  void recall(InodeId ino) { delegations_.giveBack(ino); }
  std::vector<FileLock> claims() const;
  void sessionEnded();
  size_t size() const { return holders_.size(); }

  std::optional<size_t> repeatableWaits() const;
  // The calls that wait for a lock and have changed nothing. Null: another operation is in progress.
  void save(schema::ClientState::Builder to) const;
  void restore(schema::ClientState::Reader from);
  void recordIn(Recorder recorder) { recorder_ = recorder; }

 private:
  struct Key {
    InodeId ino;
    LockSpace space;
    uint64_t owner;
    auto operator<=>(const Key&) const = default;
  };
  struct Operation;
  struct Holder;
  class Asker;

  kj::Own<Holder> holderOf(const Key& key);
  void start(kj::Own<Holder> holder, kj::Own<Operation> op);
  Task<void> run(kj::Own<Holder> holder, kj::Own<Operation> op);
  bool decideHere(Holder& holder, Operation& op);
  // Under a delegation. False: wait until that changes.
  void hold(Holder& holder, const FileLock& lock);
  void granted(Holder& holder, Operation& op);
  std::vector<const Holder*> posixHolders(InodeId ino) const;
  std::vector<FileLock> posixLocks(InodeId ino) const;
  FileLock blockerHere(const FileLock& lock) const;  // of kind NONE if there is none
  void askForDelegation(InodeId ino);                // if it is due
  Task<Outcome<FileLock>> findBlocker(FileLock lock);
  Task<Errno> send(Holder& holder, Operation& op);
  Task<void> undoGrant(kj::Own<Holder> holder, FileLock lock);
  kj::Promise<void> unlockAll(kj::Own<Holder> holder);
  kj::Maybe<Operation&> inTheWay(Holder& holder, const Operation& op);
  void callBack(Operation& op);
  void interrupt(Operation& op);
  void lowerFor(Holder& holder, Operation& op);
  void refused(Holder& holder, const Operation& op);
  void noteVia(Holder& holder, FileHandle via);
  void forgetVia(Holder& holder);
  void lose(Holder& holder, const LockRanges::Range& range);
  void forgetLost(Holder& holder, LockSpan span);
  void forget(Holder& holder);  // if it is unused. Each of its operations ends with this.
  void record(const Holder& holder);

  Env& env_;
  Session& session_;
  OpLog& oplog_;
  LockClient server_;
  LockDelegations delegations_;
  kj::TaskSet& tasks_;
  Recorder recorder_;
  std::map<Key, kj::Own<Holder>> holders_;
  std::map<FileHandle, std::set<Key>> byHandle_;  // what was locked through it
  struct Period {
    uint64_t fromMs, toMs;
    LockSpan bytes;
  };
  std::map<InodeId, Period> released_;
  size_t losers_ = 0;                             // holders that have lost something
};

}  // namespace dfs
