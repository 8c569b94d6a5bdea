#pragma once
// Reads every block of this store again within a period, so that a replica that has gone bad is
// found while another one is still good.
//
// The scrub goes through the blocks in ScrubOrder, at an even pace, and lets clients go first
// (RepairPace). It reports what it finds to BadBlocks. Bad replicas seldom come alone, so the first
// one makes it hurry. It also hurries, whatever its period, while the store is unverified (H13).
// The index is verified in between, and the metadata backups at the end of a round.
//
// The text file `scrub` has its position: when the round began (seconds), the last large block, how
// many blocks were read, and when the last whole round ended. After "end," follow the position and
// id of the last small block, and the bounds of its window. If a crash tears the file, the round
// begins anew.
//
// Thread: the loop's. Owner: Server. Invariant: one block is read at a time.

#include "common/async/background_tasks.h"
#include "common/storage/backup_shelf.h"
#include "storaged/chain/bad_blocks.h"
#include "storaged/chain/repair_pace.h"
#include "storaged/chain/scrub_order.h"

namespace dfs {

class Scrub final {
 public:
  struct Progress {
    int64_t beganSec = 0;
    uint64_t read = 0;     // The blocks that were read in this round.
    int64_t endedSec = 0;  // When the previous round ended, or 0 if there was none.
  };

  Scrub(Env& env, BlockStore& store, UpdateLocks& locks, BadBlocks& bad, RepairPace& pace,
        BackupShelf& backups, uint64_t periodSec);
  // If `periodSec` is 0, it scrubs only on request, or while the store is unverified.
  KJ_DISALLOW_COPY(Scrub);

  void start();  // Call this when the store is ready to serve blocks.
  void hurry();  // Begins a new round, which makes no pauses of its own.
  bool hurried() const { return hurried_; }
  const Progress& progress() const { return progress_; }
  uint64_t readBlocks() const { return read_; }
  // Counts the blocks that this process has scrubbed.

 private:
  Task<void> run();
  Task<void> followFinds();
  uint64_t aheadMs();  // Returns the time until the next block is due.
  bool isRequired();
  // Returns whether a hurried round is required because the store is unverified.
  Task<void> pause();
  Task<void> check(BlockId block);
  Task<void> checkIndex(uint64_t stepsMax);
  Task<UnitSet> checkedWithOthers(BlockId block);
  Task<void> load();
  Task<void> save();

  Env& env_;
  BlockStore& store_;
  UpdateLocks& locks_;
  BadBlocks& bad_;
  RepairPace& pace_;
  BackupShelf& backups_;
  const uint64_t periodSec_;
  bool hurried_ = false;
  Signal asked_;
  Progress progress_;
  ScrubOrder order_{env_.clock, store_};
  uint64_t savedMs_ = 0;
  uint64_t restsUntilMs_ = 0;
  // No required round begins before this time while the list of bad blocks lacks room.
  uint64_t read_ = 0;
  enum class IndexPass { DUE, BEGUN, DONE };
  IndexPass index_ = IndexPass::DUE;
  uint64_t damagesSeen_ = 0;
  BackgroundTasks tasks_{"scrubbing has stopped until the next start"};
};

}  // namespace dfs
