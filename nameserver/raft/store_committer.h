#pragma once
// Checkpoints the state machine: commits the metadata store, then compacts the log below the
// committed index. Both adapt to the free disk space, which is therefore measured here.
//
// Thread: the loop's. Owner: RaftReplicator. The env, store, log and retention outlive this object.
// Invariants:
//   1. The store commits only entries that are synced in the log, and the log loses only entries
//      that the store has committed (Y7).
//   2. One commit runs at a time.
// Errors: a commit that finds the disk full is retried later, and the log keeps its entries. Any
// other failure is final: no further commit starts, and whatever waits for one throws.

#include "nameserver/raft/log_retention.h"
#include "nameserver/raft/raft_log.h"

namespace dfs {

class StoreCommitter {
 public:
  struct Options {
    size_t commitBytes;     // This much uncommitted data starts a commit.
    uint64_t commitMs;      // The interval of tick().
    uint64_t reserveBytes;  // With less free space than this, the disk counts as low on space.
    uint64_t retainBytes;   // How much of the log is retained for lagging members.
    size_t entryBytesMax;
  };

  StoreCommitter(Env& env, Kv& kv, RaftLog& log, LogRetention& retention, Options options,
                 uint64_t durableIndex);
  KJ_DISALLOW_COPY(StoreCommitter);

  void applied(uint64_t index);  // Call this after each applied entry. It may start a commit.
  void abandon() { abandoned_ = true; }
  // Call this if an entry was applied only in part. No further commit finishes.

  Task<void> tick();  // Waits for one interval, and then commits. Call this in a loop.
  kj::Promise<void> idle() { return commit_.addBranch(); }
  // Resolves when the running commit has ended.

  kj::Promise<void> flush();
  // Commits what is applied, if anything. If a commit is running, only waits for that one.
  Task<void> makeLogRoom(uint32_t spareSegments);
  // Tries to make room for one entry plus that many segments, by a commit if necessary.

  kj::Promise<void> nextCompaction();
  // Resolves after the next successful commit, when the log may begin at a later index. Throws if a
  // commit fails. It supports one caller at a time.

  uint64_t durableIndex() const { return durable_; }
  // Returns the index of the last entry that the store has committed.

  bool awaitsLogSync() const { return awaitsLogSync_; }
  // While this is true, the caller must sync new entries before it applies them, because they
  // become part of the commit.

  bool lowOnSpace();
  // Returns whether free space is below the reserve, or the last commit did not fit. Throws if the
  // disk fails.

  uint64_t freeBytes() const { return freeBytes_; }
  // Returns the free space that lowOnSpace() last measured.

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
  bool diskFull_ = false;
  // The last commit found the disk full, so the next one starts by time, not by size.

  bool belowReserve_ = false;
  uint64_t freeBytes_ = 0;
  uint64_t measuredMs_ = 0;  // Zero means never.
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> compacted_;
  kj::ForkedPromise<void> commit_ = kj::Promise<void>(kj::READY_NOW).fork();
  // This field comes last, so that it is destroyed first.
};

}  // namespace dfs
