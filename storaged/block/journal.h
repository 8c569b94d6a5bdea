#pragma once
// Puts the changes of a store in order, and makes them durable (B3).
//
// Thread: the loop's. Owner: DiskBlockStore.
// Invariants:
//   1. An intent is numbered, queued for the log and applied to the index in one step, so recovery
//      repeats the same changes.
//   2. What an intent has written in place is in the page cache before that step.
//   3. Units in the log and units that are due for write-back together fit into one log. Overwrites
//      wait, in order, until their units fit.
//   4. What the next checkpoint has to store takes a bounded amount of memory. All intents wait
//      while that bound is exceeded.
//   5. SYNC records are logged only when the data that they cover is on the disk or in the log.

#include "storaged/block/store_parts.h"

namespace dfs::block {

class Journal {
 public:
  static constexpr size_t kCopiedUnitsMax = 32;

  explicit Journal(StoreParts& parts) : parts_(parts), tasks_(parts.health) {}
  KJ_DISALLOW_COPY(Journal);

  void start(uint64_t sequence);  // `sequence` is the number of the last intent, which is durable.
  uint64_t sequence() const { return sequence_; }

  Task<Errno> append(Intent intent, BlockSums before, UnitAllocator::Claim& claim,
                     kj::Maybe<LoggedUnits> copies);
  // Logs and applies the intent, and ends the claim. Resolves when the intent would survive a kill
  // of the process. `before` is as for BlockIndex::apply(). `copies`, if given, is all that was
  // written to the segments for this intent, so that a sync may need only the log.
  // Errors: IO.
  void commit(BlockId block, BlockVersion at);
  kj::Promise<Errno> sync();
  bool isUnsynced(BlockId block) const { return unsynced_.contains(block); }

  kj::Promise<Errno> pause();  // Holds back all intents, and syncs both the log and the segments.
  void resume();               // Also call this after write-back has made room.
  void stop();                 // All intents fail from now on.

 private:
  static constexpr size_t kSyncRecordBytes = 64;
  using LastIntents = std::map<BlockId, uint64_t>;

  bool hasRoom(uint64_t bytes) const {
    return parts_.log.bytes() + bytes + updated_.size() * kSyncRecordBytes <=
           parts_.log.capacity() / 4 * 3;
  }
  bool admits(uint64_t unitBytes);
  kj::Promise<Errno> log(Intent& intent);
  void apply(Intent& intent, BlockSums before);
  void addCopies(kj::Maybe<LoggedUnits> copies);
  void logUnawaited(Intent intent);
  void logSyncRecords(const LastIntents& blocks);
  Task<Errno> syncOnce();

  StoreParts& parts_;
  uint64_t sequence_ = 0;
  uint64_t synced_ = 0;
  LastIntents unsynced_;
  LastIntents updated_;
  // The blocks that were updated since the last sync began, and have an older version to fall back
  // to.
  LoggedUnits copies_;          // Collected since the last sync began.
  bool needsSegments_ = false;  // The copies are incomplete, so the segments must be synced.
  bool paused_ = false;
  bool stopped_ = false;
  FifoLock overwrites_;  // Orders the overwrites that wait.
  Signal resumed_;
  SharedSync syncs_{[this]() -> kj::Promise<Errno> { return syncOnce(); }};
  kj::TaskSet tasks_;
};

}  // namespace dfs::block
