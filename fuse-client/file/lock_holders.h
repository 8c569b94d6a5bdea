#pragma once
// The owners of this mount's file locks: what each holds, has under way and has lost. It makes no RPCs.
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
  // Locks that were taken through it have been lost.
  std::vector<InodeId> lostBy(uint32_t pid) const;  // files; pid 0: by anybody
  uint64_t eraOf(FileHandle via) const;
  // What is asked through it rests on locks of the session of that era, and must not be done by a
  // later one; 0: it does not.
  class Call;
  Call beginCall(FileHandle via);
  // A lock that was taken through it and is broken (G16) passes on only once the result is destroyed.

  std::map<InodeId, LockSpan> heldBetween(uint64_t fromMs, uint64_t toMs) const;
  // Files on which this session may have held a lock at some time in that span of bootMs, each with a range that covers them.
  void forgetReleasedBefore(uint64_t ms);
  // No span will begin earlier.

  std::vector<FileLock> claims() const;
  void sessionEnded();
  size_t size() const { return holders_.size(); }
  bool hasAny(InodeId ino) const;  // a lock on it is held or asked for

  std::optional<size_t> repeatableWaits() const;
  // The calls that wait for a lock and have changed nothing. Null: another operation is in progress.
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
    const FileHandle via;  // 0: a close
    bool told = false;     // the caller has an answer, or has gone
    bool interrupted = false;
    bool calledBack = false;
    bool breaks = false;     // an unlock that its owner has not asked for (G16)
    bool suspended = false;  // for a remount: the name server does not have it
    bool lost = false;       // what its owner held went with the session, or was broken
    bool unknown = false;    // what became of an earlier try
    LockRanges lowered;      // POSIX write locks that its owner gets back if it is refused
    uint64_t ticket = 0;                     // not 0: it may wait at the name server
    Signal changed;                          // any of these
    kj::Maybe<kj::PromiseFulfiller<Errno>&> asker;
    kj::Promise<void> watch = nullptr;

    bool takes() const { return lock.kind != LockKind::NONE; }
    bool givenUp() const { return takes() && (told || interrupted); }
    bool mayCost(const LockRanges& held) const;  // it has lowered a lock, and may yet be refused
    void tell(Errno err) {
      if (std::exchange(told, true)) return;
      KJ_IF_MAYBE(a, asker) a->fulfill(kj::mv(err));
    }
  };

  struct Holder : public kj::Refcounted {
    explicit Holder(Key k) : key(k) {}
    const Key key;
    LockRanges held;  // as far as this mount may rely on it
    LockRanges lost;
    LockRanges
        lowered;  // Operation::lowered of calls that a crash has cut off, until their repeat.
    kj::Maybe<uint64_t> sinceMs;  // of its first lock in this session
    LockSpan bytes;               // covers all of its locks since
    uint32_t pid = 0;             // of its last lock
    std::set<FileHandle> via;
    std::list<kj::Own<Operation>> ops;  // in the order in which they have to take effect
    uint32_t calls = 0;                 // as in beginCall()
    Signal moved;                       // one of these two has changed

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
  std::vector<kj::Own<Holder>> takeVia(
      FileHandle via);  // those that locked through it; it is forgotten
  kj::Own<Holder> holderOf(const Key& key);
  void hold(Holder& holder, const FileLock& lock);
  void lower(Holder& holder, LockSpan span, LockKind most);  // before the name server hears of it
  void lose(Holder& holder, const LockRanges::Range& range);
  void loseAll(Holder& holder);       // its pending operations fail too; `held` stays
  void noteReleased(Holder& holder);  // later writes are not under its locks (S8)
  void forgetLost(Holder& holder, LockSpan span);
  void noteVia(Holder& holder, FileHandle via);
  void forgetVia(Holder& holder);
  void forget(Holder& holder);  // if it is unused. Each of its operations ends with this.
  std::vector<Operation*> downgrades();  // that are not suspended
  std::vector<const Holder*> posixHolders(InodeId ino) const;
  std::vector<FileLock> posixLocks(InodeId ino) const;
  FileLock blockerHere(const FileLock& lock) const;  // of kind NONE if there is none
  void record(Holder& holder);
  // Brings the RecoveryTable up to date. On average, that costs as much as the change did.

 private:
  void putRecord(Holder& holder, LockSpan span);

  Clock& clock_;
  Session& session_;
  OpLog& oplog_;
  Recorder recorder_;
  uint64_t nextRecord_ = 0;
  std::map<Key, kj::Own<Holder>> holders_;
  std::map<FileHandle, std::set<Key>> byHandle_;  // what was locked through it
  struct Period {
    uint64_t fromMs, toMs;
    LockSpan bytes;
  };
  std::map<InodeId, Period> released_;
  size_t losers_ = 0;  // holders that have lost something
};

}  // namespace dfs
