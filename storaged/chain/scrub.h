#pragma once
// Reads every block of this store again within a period, so that a copy that has gone bad is found while another one is good.
//
// It goes through the blocks in ScrubOrder, at an even pace, and lets clients go first (repair_pace). What it finds is
// bad_blocks' matter; bad copies seldom come alone, so the first one makes it hurry. It also hurries, whatever its period, while the
// store is unverified (H13). The index is verified in between. A round ends with the metadata backups.
// Where it stands is in the file `scrub`, text: when the round began (seconds), the last large block, how many were read,
// when the last whole round ended; after "end,", position and id of the last small block, and the bounds of its window.
// A crash may tear it: then the round begins anew.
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
    uint64_t read = 0;     // blocks of this round
    int64_t endedSec = 0;  // the round before; 0: there was none
  };

  Scrub(Env& env, BlockStore& store, UpdateLocks& locks, BadBlocks& bad, RepairPace& pace,
        BackupShelf& backups, uint64_t periodSec);
  // periodSec 0: only when a person asks.
  KJ_DISALLOW_COPY(Scrub);

  void start();  // with the first call blocks may be served
  void hurry();  // a round begins anew, without pauses of its own
  bool hurried() const { return hurried_; }
  const Progress& progress() const { return progress_; }
  uint64_t readBlocks() const { return read_; }  // by this process

 private:
  Task<void> run();
  Task<void> followFinds();
  uint64_t aheadMs();  // of the time at which the next block is due
  bool isRequired();   // a hurried round, because the store is unverified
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
  uint64_t restsUntilMs_ = 0;  // while the list of bad blocks has no room for more
  uint64_t read_ = 0;
  enum class IndexPass { DUE, BEGUN, DONE };
  IndexPass index_ = IndexPass::DUE;
  uint64_t damagesSeen_ = 0;
  BackgroundTasks tasks_{"scrubbing has stopped until the next start"};
};

}  // namespace dfs
