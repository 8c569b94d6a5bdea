#pragma once
// Lists the blocks on this store that do not match their checksums. Each is handed to a
// BlockRepairer, and reported until it is good again.
//
// Thread: the loop's. Owner: Server. It outlives the objects that report to it.
// Invariants:
//   1. An entry is removed only when its block has become good or was deleted.
//   2. If there may be bad blocks that are not listed, the store is unverified until a scrub has
//      read everything (H13). That is the case if the list was full or unreadable, a segment file
//      is damaged, or many bad blocks were found.
//   3. A replica is replaced only if it is still the one that was found bad (C7). A block has at
//      most one repair at a time.
//   4. The blocks that share units with a bad one are verified too.
//
// The text file `bad-blocks` keeps the list across restarts. Its first line says "1". Each other
// line is a block's id, followed by " lost" if no other member has a good replica. The file is
// written as bad-blocks.new, synced and renamed. An outdated entry is checked like any other.
// block/scrub_mark.h records whether the store is unverified.

#include "common/async/background_tasks.h"
#include "common/async/waiting.h"
#include "storaged/chain/update_locks.h"
#include "storaged/chain/view_keeper.h"

#include <map>
#include <optional>
#include <set>

namespace dfs {

inline constexpr size_t kBadBlocksMax = 65'536;  // So many entries take about 14 MB.

struct Repaired {
  Errno err = Errno::OK;
  // AGAIN means that an online member did not answer. NO_SPACE, NO_BLOCK and IO refer to this
  // store.
  UnitSet left = {};  // The units of which no good replica was found.
  bool lost = false;  // Some units are left, and no member that was not asked can have them.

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
    bool lost = false;                     // No member has a good replica of `left`.
    UnitSet left = {};                     // The units that the last repair could not find.
    std::optional<uint64_t> triedMs = {};  // When the last repair was tried.

    uint32_t intactBytes() const;  // Returns the number of bytes before the first unit of `left`.
  };

  struct Counts {
    size_t repairable = 0, lost = 0;
  };

  BadBlocks(Env& env, ViewKeeper& keeper, BlockStore& store, UpdateLocks& locks,
            BlockRepairer& repairer, size_t entriesMax = kBadBlocksMax);
  KJ_DISALLOW_COPY(BadBlocks);

  Task<void> load();  // Loads the list of the last run. Call this before the first block is served.
  Task<void> save();  // Does nothing if the files are up to date.

  void found(BlockId block);
  // Reports a block that did not match its checksums. The caller may hold the block's lock.
  void relabeled(BlockId block, BlockVersion from);
  // Notes that the block has a new version with the same bytes.
  kj::Promise<void> nextFound() {
    return found_.next();
  }  // Resolves when a bad block is found that was not known, or a scrub becomes necessary.

  void holdsLostUnits(BlockId block);
  // Lists a block that was stored with lost units. Unlike found(), this does not count as damage to
  // the disk.

  Task<Repaired> repairLocked(BlockId block);
  // Like BlockRepairer::repair(), with the same requirements. Also records the outcome.
  kj::Promise<Repaired> repair(BlockId block);
  // Takes the block's lock itself, and may be cancelled.
  void repaired(BlockId block);  // Notes that the block was repaired by other means.

  const Bad* stillBad(BlockId block) const;
  // Returns null if the block is not listed, or was written to since it was found bad.
  const std::map<BlockId, Bad>& all() const { return bad_; }
  const std::map<ChainId, Counts>& countsByChain() const {
    return counts_;
  }  // Fragments are counted too, under the chain ids in their keys.

  bool isFull() const { return bad_.size() >= entriesMax_; }
  size_t lost() const;
  size_t fragments() const;
  uint64_t changes() const { return changes_; }  // Grows with each change of the list.
  uint64_t repairedBlocks() const { return repaired_; }
  int64_t repairedAtSec() const { return repairedAtSec_; }
  // The time of the last repair, since 1970.
  kj::Maybe<BlockVersion> intactVersion(BlockId block, uint32_t bytes);
  // Returns the block's version, or null if its first `bytes` are missing, uncommitted, damaged or
  // cold, and so cannot be shared.

  bool isUnverified() const { return isUnverified_; }
  bool hasRoomForScrub() const { return bad_.size() <= entriesMax_ / 2; }
  void scrubBegins();
  void scrubEnds();  // Notes that the scrub has read every block since scrubBegins().
  Task<void> awaitFewerRepairs();
  // Waits until few repairs are queued, because repairs hold their blocks' locks while they queue.

 private:
  bool mayRepair(BlockId block) const {
    return isFragmentKey(block) || keeper_.serves(block.chain());
  }
  void note(BlockId block, const Bad& now);
  void forget(BlockId block);
  void requireNewScrub();
  // The scrub under way does not suffice, because it may have passed a bad block that is not
  // listed.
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
  Task<bool> readList();  // Returns false if the list may be incomplete.

  Env& env_;
  ViewKeeper& keeper_;
  BlockStore& store_;
  UpdateLocks& locks_;
  BlockRepairer& repairer_;
  const size_t entriesMax_;

  std::map<BlockId, Bad> bad_;
  std::map<ChainId, Counts> counts_;  // Counts the entries of `bad_`.
  std::set<BlockId> mending_;
  Signal found_, mended_;
  FifoLock saving_;
  BlockId checkedTo_;            // The position of checkNextPage().
  ChainId retriedChain_;         // The position of retryOne().
  uint64_t retryRounds_ = 0;     // How often retryOne() has gone through all chains.
  std::set<ChainId> dueChains_;  // The chains whose entries are all to be tried again.
  bool isUnverified_ = false, needsNewScrub_ = false, hasSaveFailed_ = false;
  uint64_t findsSinceScrub_ = 0, damagedFilesSeen_ = 0;
  bool tending_ = false;
  uint64_t changes_ = 0, saved_ = 0, repaired_ = 0;
  int64_t repairedAtSec_ = 0;
  BackgroundTasks tasks_;
};

}  // namespace dfs
