#pragma once
// Checkpoints the state machine: commits the metadata store, then compacts the log below the committed index. Both adapt to the free
// disk space, which is therefore measured here.
//
// Thread: the loop's. Owner: RaftReplicator; env, store, log and retention outlive it.
// Invariants:
//   1. The store commits only entries that are synced in the log, and the log loses only entries that the store has committed (Y7).
//   2. One commit runs at a time.
// Errors: a commit that finds the disk full is retried later, and the log keeps its entries. Any other failure is final: no further
// commit starts, and whatever waits for one throws.

#include "nameserver/raft/log_retention.h"
#include "nameserver/raft/raft_log.h"

namespace dfs {

class StoreCommitter {
 public:
  struct Options {
    size_t commitBytes;     // this much uncommitted data starts a commit
    uint64_t commitMs;      // the interval of tick()
    uint64_t reserveBytes;  // with less free space, the disk is low on space
    uint64_t retainBytes;   // of the log, for lagging members
    size_t entryBytesMax;
  };

  StoreCommitter(Env& env, Kv& kv, RaftLog& log, LogRetention& retention, Options options,
                 uint64_t durableIndex);
  KJ_DISALLOW_COPY(StoreCommitter);

  void applied(uint64_t index);  // call after each entry; may start a commit
  void abandon() { abandoned_ = true; }  // an entry was applied in part: no commit ends any more
  Task<void> tick();             // waits one interval, then commits; call in a loop
  kj::Promise<void> idle() { return commit_.addBranch(); }  // the running commit has ended
  kj::Promise<void> flush();
  // Commits what is applied, if anything. If a commit is running, only waits for that one.
  Task<void> makeLogRoom(uint32_t spareSegments);
  // Tries to make room for one entry plus that many segments, by a commit if necessary.

  kj::Promise<void> nextCompaction();
  // Resolves after the next successful commit, when the log may begin at a later index. Throws if a commit fails. One caller at a time.

  uint64_t durableIndex() const { return durable_; }  // the last entry that the store has committed
  bool awaitsLogSync() const { return awaitsLogSync_; }
  // While true, the caller must sync new entries before it applies them: they become part of the commit.
  bool lowOnSpace();  // below the reserve, or the last commit did not fit. Throws if the disk fails
  uint64_t freeBytes() const { return freeBytes_; }  // as lowOnSpace() last measured

 private:
  void startCommit();
  Task<void> commit();
  Task<void> compactLog();

  Env& env_;
  Kv& kv_;
  RaftLog& log_;
  LogRetention& retention_;
  const Options options_;

  uint64_t applied_;
  uint64_t durable_;
  bool committing_ = false;
  bool abandoned_ = false;
  bool awaitsLogSync_ = false;
  bool diskFull_ = false;  // at the last commit: the next one starts by time, not by size
  bool belowReserve_ = false;
  uint64_t freeBytes_ = 0;
  uint64_t measuredMs_ = 0;  // 0: never
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> compacted_;
  kj::ForkedPromise<void> commit_ = kj::Promise<void>(kj::READY_NOW).fork();  // last: dropped first
};

}  // namespace dfs
