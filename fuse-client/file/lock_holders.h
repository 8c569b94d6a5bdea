#pragma once
// Tracks the owners of this mount's file locks: the locks that each holds or has lost, and its
// operations in progress. It makes no RPCs.
//
// Thread: the loop's. Owner: Locks, which states the invariants.

#include "fuse-client/meta/op_log.h"
#include "fuse-client/vfs/vfs.h"

#include <list>

namespace dfs {

class LockHolders {
 public:
  LockHolders(Clock& clock, Session& session, OpLog& oplog)
      : clock_(clock), session_(session), oplog_(oplog) {}
  KJ_DISALLOW_COPY(LockHolders);

  bool anyLost() const { return losers_ != 0; }
  bool lost(FileHandle via) const;
  // Returns whether locks that were taken through the handle have been lost.
  std::vector<InodeId> lostBy(uint32_t pid) const;
  // Returns the files on which the process has lost locks. Pid 0 stands for any process.

  uint64_t eraOf(FileHandle via) const;
  // Returns the session generation of the locks that are held through the handle, or 0 if there are
  // none. Calls through the handle rely on those locks, so a later session must not execute them.
  class Call;
  Call beginCall(FileHandle via);
  // Registers a call through the handle. If a lock that was taken through the handle is
  // broken (G16), it passes to another owner only after the result has been destroyed.

  std::map<InodeId, LockSpan> heldBetween(uint64_t fromMs, uint64_t toMs) const;
  // Returns the files on which this session may have held a lock at some time in that span of
  // bootMs, each with a byte range that covers those locks.
  void forgetReleasedBefore(uint64_t ms);
  // The caller promises that no later heldBetween() will ask about a time before `ms`.

  std::vector<FileLock> claims() const;
  void sessionEnded();
  size_t size() const { return holders_.size(); }
  bool hasAny(InodeId ino) const;  // Returns whether a lock on the file is held or requested.

  std::optional<size_t> repeatableWaits() const;
  // Returns the number of calls that wait for a lock and have changed nothing, or null if any other
  // operation is in progress.
  void save(schema::ClientState::Builder to) const;
  void restore(schema::ClientState::Reader from);
  void recordIn(Recorder recorder) { recorder_ = recorder; }

  // --- for Locks
  struct Key {
    InodeId ino;
    LockSpace space;
    uint64_t owner;
    auto operator<=>(const Key&) const = default;  // NOLINT(modernize-use-nullptr)
  };

  struct Operation : public kj::Refcounted {
    Operation(FileLock l, bool w, FileHandle v) : lock(l), wait(w), via(v) {}

    const FileLock lock;
    const bool wait;
    const FileHandle via;  // Zero for a close.
    bool told = false;     // The caller has been answered, or has gone.
    bool interrupted = false;
    bool calledBack = false;
    bool breaks = false;     // It is an unlock that the owner has not requested (G16).
    bool suspended = false;  // It was withdrawn from the name server for a remount.
    bool lost = false;       // The owner's locks ended with the session, or were broken.
    bool unknown = false;    // The outcome of an earlier attempt is unknown.
    LockRanges lowered;
    // The POSIX write locks that the owner gets back if the operation is refused.

    uint64_t ticket = 0;  // Nonzero while the request may be waiting at the name server.
    Signal changed;       // Wakes when the operation is cancelled or lost.
    kj::Maybe<kj::PromiseFulfiller<Errno>&> asker;
    kj::Promise<void> watch = nullptr;

    bool takes() const { return lock.kind != LockKind::NONE; }
    bool givenUp() const { return takes() && (told || interrupted); }
    bool mayCost(const LockRanges& held) const;
    // Returns whether the operation has downgraded a lock and may still be refused.

    void tell(Errno err) {
      if (std::exchange(told, true)) return;
      KJ_IF_MAYBE(a, asker) a->fulfill(kj::mv(err));
    }
  };

  struct Holder : public kj::Refcounted {
    explicit Holder(Key k) : key(k) {}
    const Key key;
    LockRanges held;  // The locks that this mount may rely on.
    LockRanges lost;
    LockRanges lowered;
    // Operation::lowered of calls that a crash has cut off, until they are repeated.

    kj::Maybe<uint64_t> sinceMs;  // The time of the owner's first lock in this session.
    LockSpan bytes;               // Covers all its locks since then.
    uint32_t pid = 0;             // The process that took its last lock.
    std::set<FileHandle> via;
    std::list<kj::Own<Operation>> ops;  // In the order in which they must take effect.
    uint32_t calls = 0;                 // The number of live results of beginCall().
    Signal moved;                       // Wakes when `ops` changes or `calls` drops to zero.

    std::optional<LockSpan> changed;  // It covers all changes of `held` and `lost` since record().
    std::vector<uint64_t> records;    // The keys in the RecoveryTable, ascending.
    size_t recordedCount = 0;         // The number of those records plus that of their ranges.

    void noteChanged(LockSpan span) { changed = span.with(changed.value_or(span)); }
    FileLock lockOn(const LockRanges::Range& range) const {
      return {key.ino, key.owner, key.space, range.kind, range.span, range.pid, held.uid()};
    }
    bool mayDowngrade(const Operation& op) const {
      return op.wait && key.space == LockSpace::POSIX && op.lock.kind == LockKind::READ &&
             !held.in(op.lock.span).empty();
    }
    void addHeld(std::vector<FileLock>& to) const {
      for (auto& range : held.all()) to.push_back(lockOn(range));
    }
  };

  class Call {
   public:
    Call() = default;
    Call(Call&&) = default;
    ~Call() noexcept(false);

   private:
    friend class LockHolders;
    std::vector<kj::Own<Holder>> holders_;
  };

  Holder* find(const Key& key);
  std::vector<kj::Own<Holder>> takeVia(FileHandle via);
  // Returns the owners that have locked through the handle, and forgets the handle.

  kj::Own<Holder> holderOf(const Key& key);
  void hold(Holder& holder, const FileLock& lock);
  void lower(Holder& holder, LockSpan span, LockKind most);
  // Reduces the locks in `span` to at most `most`. Call this before telling the name server.

  void lose(Holder& holder, const LockRanges::Range& range);
  void loseAll(Holder& holder);
  // Marks all held locks as lost, but leaves `held` as it is. Pending operations fail too.

  void noteReleased(Holder& holder);
  // Records that later writes are not made under the owner's locks (S8).

  void forgetLost(Holder& holder, LockSpan span);
  void noteVia(Holder& holder, FileHandle via);
  void forgetVia(Holder& holder);
  void forget(Holder& holder);
  // Removes the holder if it is unused. Each of its operations ends with this call.

  std::vector<Operation*> downgrades();
  // Returns the waits for a read lock over the owner's own locks, except suspended ones.

  std::vector<const Holder*> posixHolders(InodeId ino) const;
  std::vector<FileLock> posixLocks(InodeId ino) const;
  FileLock blockerHere(const FileLock& lock) const;
  // Returns the first conflicting POSIX lock of this mount, or a lock of kind NONE.

  void record(Holder& holder);
  // Brings the RecoveryTable up to date. The amortized cost is proportional to the change.

 private:
  void putRecord(Holder& holder, LockSpan span);

  Clock& clock_;
  Session& session_;
  OpLog& oplog_;
  Recorder recorder_;
  uint64_t nextRecord_ = 0;
  std::map<Key, kj::Own<Holder>> holders_;
  std::map<FileHandle, std::set<Key>> byHandle_;  // The owners that locked through each handle.
  struct Period {
    uint64_t fromMs, toMs;
    LockSpan bytes;
  };
  std::map<InodeId, Period> released_;
  size_t losers_ = 0;  // The number of holders that have lost a lock.
};

}  // namespace dfs
