#pragma once
// The blocks here that do not match their sums. Each is handed to a BlockRepairer, and reported until it is good again.
//
// Thread: the loop's. Owner: Server; outlives who reports here. Invariants:
//   1. Nothing is forgotten but what has become good or was deleted, up to kBadBlocksMax; what is found beyond that is found again
//      by the next read.
//   2. A copy is replaced only if it is still the one that was found bad (C7), once per block at a time.
//   3. The blocks that share units with a bad one are verified too.
//
// File `bad-blocks`, so that a restart forgets none: text, the first line says "1", each other one is a block's id and, if no other
// member has a good copy, " lost". Written as bad-blocks.new, synced, renamed; what a crash loses of it costs no data, and an entry
// that is no longer true is looked at like any other.

#include "common/async/background_tasks.h"
#include "common/async/waiting.h"
#include "storaged/chain/update_locks.h"
#include "storaged/chain/view_keeper.h"

#include <map>
#include <optional>
#include <set>

namespace dfs {

inline constexpr size_t kBadBlocksMax = 1024;

struct Repaired {
  Errno err = Errno::OK;  // AGAIN: an online member did not answer; NO_SPACE, NO_BLOCK, IO: here
  UnitSet left = {};      // no good replica of these was found
  bool lost = false;      // some are left, and no member that was not asked can have them

  bool whole() const { return err == Errno::OK && left.none(); }
};

class BlockRepairer {
 public:
  virtual ~BlockRepairer() noexcept(false) {}
  virtual kj::Promise<Repaired> repair(BlockId block) = 0;
  // REQUIRES: the caller holds the block's exclusive lock and does not cancel the call.
};

class BadBlocks final {
 public:
  struct Bad {
    BlockVersion at;
    bool lost = false;                     // no member has a good replica of `left`
    UnitSet left = {};                     // what the last repair could not find
    std::optional<uint64_t> triedMs = {};  // when that was

    uint32_t intactBytes() const;  // before the first of `left`
  };

  BadBlocks(Env& env, ViewKeeper& keeper, BlockStore& store, UpdateLocks& locks,
            BlockRepairer& repairer);
  KJ_DISALLOW_COPY(BadBlocks);

  Task<void> load();  // what the last run knew; before the first block is served

  void found(BlockId block);
  // It did not match. Whoever calls may hold its lock.
  kj::Promise<void> nextFound() { return found_.next(); }  // one that was not known

  void holdsLostUnits(BlockId block);  // as found(), where the disk is not to blame

  Task<Repaired> repairLocked(BlockId block);
  // As BlockRepairer::repair, with its requirements; the outcome is noted here.
  kj::Promise<Repaired> repair(BlockId block);  // takes the lock itself, and may be cancelled
  void repaired(BlockId block);                 // by somebody else

  const Bad* stillBad(BlockId block) const;  // null also if it was written to since
  const std::map<BlockId, Bad>& all() const { return bad_; }
  size_t lost() const;
  size_t fragments() const { return std::distance(bad_.upper_bound(kLastBlock), bad_.end()); }
  uint64_t changes() const { return changes_; }  // grows with each
  uint64_t repairedBlocks() const { return repaired_; }
  int64_t repairedAtSec() const { return repairedAtSec_; }  // the last one, since 1970
  kj::Maybe<BlockVersion> intactVersion(BlockId block, uint32_t bytes);
  // Null: its first `bytes` are missing, uncommitted, damaged or cold, and cannot be shared.

 private:
  bool mayRepair(BlockId block) const {
    return isFragmentKey(block) || keeper_.serves(block.chain());
  }
  void note(BlockId block, const Bad& now);
  void forget(BlockId block);
  Task<void> mend(BlockId block, BlockVersion at);
  Task<void> checkSharers(std::vector<SharedUnits> sharing);
  Task<void> tend();
  Task<Repaired> lockAndRepair(BlockId block);
  Task<void> recheck(BlockId block);
  Task<Errno> verify(BlockId block, UnitSet skipped = {});
  Task<void> save();  // unless the file is up to date

  Env& env_;
  ViewKeeper& keeper_;
  BlockStore& store_;
  UpdateLocks& locks_;
  BlockRepairer& repairer_;

  std::map<BlockId, Bad> bad_;
  std::set<BlockId> mending_;
  Signal found_;
  FifoLock saving_;
  BlockId last_;  // that was looked at again
  bool tending_ = false;
  uint64_t changes_ = 0, saved_ = 0, repaired_ = 0;
  int64_t repairedAtSec_ = 0;
  BackgroundTasks tasks_;
};

}  // namespace dfs
