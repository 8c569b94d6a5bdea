#pragma once
// The blocks here that do not match their sums. Each is handed to a BlockRepairer, and reported until it is good again.
//
// Thread: the loop's. Owner: Server; outlives who reports here. Invariants:
//   1. An entry is removed only when its block has become good or was deleted.
//   2. If there may be bad blocks that are not listed, the store is unverified until a scrub has read everything (H13): the list was
//      full or unreadable, a segment file is damaged, or many were found.
//   3. A copy is replaced only if it is still the one that was found bad (C7), once per block at a time.
//   4. The blocks that share units with a bad one are verified too.
//
// File `bad-blocks`, so that a restart forgets none: text, the first line says "1", each other one is a block's id and, if no other
// member has a good copy, " lost". Written as bad-blocks.new, synced, renamed. An entry that is no longer true is checked like any
// other. Whether the store is unverified is in block/scrub_mark.h.

#include "common/async/background_tasks.h"
#include "common/async/waiting.h"
#include "storaged/chain/update_locks.h"
#include "storaged/chain/view_keeper.h"

#include <map>
#include <optional>
#include <set>

namespace dfs {

inline constexpr size_t kBadBlocksMax = 65'536;  // about 14 MB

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

  struct Counts {
    size_t repairable = 0, lost = 0;
  };

  BadBlocks(Env& env, ViewKeeper& keeper, BlockStore& store, UpdateLocks& locks,
            BlockRepairer& repairer, size_t entriesMax = kBadBlocksMax);
  KJ_DISALLOW_COPY(BadBlocks);

  Task<void> load();  // what the last run knew; before the first block is served
  Task<void> save();  // unless the files are up to date

  void found(BlockId block);
  // It did not match. Whoever calls may hold its lock.
  void relabeled(BlockId block, BlockVersion from);  // it has a new version, with the same bytes
  kj::Promise<void> nextFound() {
    return found_.next();
  }  // one that was not known, or a need for a scrub

  void holdsLostUnits(BlockId block);  // as found(), where the disk is not to blame

  Task<Repaired> repairLocked(BlockId block);
  // As BlockRepairer::repair, with its requirements; the outcome is noted here.
  kj::Promise<Repaired> repair(BlockId block);  // takes the lock itself, and may be cancelled
  void repaired(BlockId block);                 // by somebody else

  const Bad* stillBad(BlockId block) const;  // null also if it was written to since
  const std::map<BlockId, Bad>& all() const { return bad_; }
  const std::map<ChainId, Counts>& countsByChain() const {
    return counts_;
  }  // with fragments' keys
  bool isFull() const { return bad_.size() >= entriesMax_; }
  size_t lost() const;
  size_t fragments() const;
  uint64_t changes() const { return changes_; }  // grows with each
  uint64_t repairedBlocks() const { return repaired_; }
  int64_t repairedAtSec() const { return repairedAtSec_; }  // the last one, since 1970
  kj::Maybe<BlockVersion> intactVersion(BlockId block, uint32_t bytes);
  // Null: its first `bytes` are missing, uncommitted, damaged or cold, and cannot be shared.

  bool isUnverified() const { return isUnverified_; }
  bool hasRoomForScrub() const { return bad_.size() <= entriesMax_ / 2; }
  void scrubBegins();
  void scrubEnds();                // it has read every block since scrubBegins()
  Task<void> awaitFewerRepairs();  // repairs hold their blocks' locks while they queue

 private:
  bool mayRepair(BlockId block) const {
    return isFragmentKey(block) || keeper_.serves(block.chain());
  }
  void note(BlockId block, const Bad& now);
  void forget(BlockId block);
  void requireNewScrub();  // the one under way may have passed a bad block that is not listed
  Task<void> followDamagedFiles();
  void startTending();
  Task<void> checkNextPage();
  Task<void> retryOne();
  Task<void> retryDueChains();
  Task<void> mend(BlockId block, BlockVersion at);
  Task<void> checkSharers(std::vector<SharedUnits> sharing);
  Task<void> tend();
  Task<Repaired> lockAndRepair(BlockId block);
  Task<void> recheck(BlockId block);
  Task<Errno> verify(BlockId block, UnitSet skipped = {});
  Task<Errno> writeList();
  Task<bool> readList();  // false: it may be incomplete

  Env& env_;
  ViewKeeper& keeper_;
  BlockStore& store_;
  UpdateLocks& locks_;
  BlockRepairer& repairer_;
  const size_t entriesMax_;

  std::map<BlockId, Bad> bad_;
  std::map<ChainId, Counts> counts_;  // of `bad_`
  std::set<BlockId> mending_;
  Signal found_, mended_;
  FifoLock saving_;
  BlockId checkedTo_;            // by checkNextPage()
  ChainId retriedChain_;         // by retryOne()
  uint64_t retryRounds_ = 0;     // through all chains
  std::set<ChainId> dueChains_;  // all their entries are to be tried again
  bool isUnverified_ = false, needsNewScrub_ = false, hasSaveFailed_ = false;
  uint64_t findsSinceScrub_ = 0, damagedFilesSeen_ = 0;
  bool tending_ = false;
  uint64_t changes_ = 0, saved_ = 0, repaired_ = 0;
  int64_t repairedAtSec_ = 0;
  BackgroundTasks tasks_;
};

}  // namespace dfs
