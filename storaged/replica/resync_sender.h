#pragma once
// Brings a chain's syncing successor up to date.
//
// Resync (C1, C7) compares the successor's inventory with this member's, page by page, where range
// digests differ (C15). A block is skipped only if both sides are committed, and epoch, version,
// length and digest are equal. Every other block is sent whole under its exclusive lock, so that it
// is ordered with live writes. Blocks that this member lacks are removed from the successor. The
// last call is `synced`, at which the successor syncs its disk and asks to serve (Y6). A new epoch
// restarts the resync, which is cheap because equal blocks are skipped.
//
// Within a page, blocks are sent in disk order. Those that share units are sent one by one in order
// of id, so that each finds the earlier ones at the successor (C14). A block that is bad here is
// repaired first, for which the successor is a source too. Its lost units are sent as lost (B5).
//
// Thread: the loop's. Owner: Replication. Invariants:
//   1. Each chain has at most one resync, for its present epoch and successor.
//   2. At most kResyncChainsAtOnce * kResyncBlocksAtOnce pieces are in flight. A chain that cannot
//      be resynced keeps no other waiting.

#include "common/async/background_tasks.h"
#include "storaged/chain/repair_pace.h"
#include "storaged/replica/replica_parts.h"

#include <optional>
#include <set>
#include <vector>

namespace dfs {

class ResyncSender final {
 public:
  ResyncSender(const ReplicaParts& parts, Peers& peers, RepairPace& pace);
  KJ_DISALLOW_COPY(ResyncSender);

  size_t running() const { return running_.size(); }
  uint64_t installedBlocks() const { return installed_; }
  uint64_t skippedBlocks() const { return skipped_; }

 private:
  struct Goal {
    uint64_t epoch = 0;
    NodeId successor;
    bool operator==(const Goal&) const = default;
  };

  void viewChanged();
  std::optional<Goal> goalOf(ChainId chain);
  Task<void> run(ChainId chain, Goal goal);
  Task<Errno> queueWalk(ChainId chain, Goal goal);
  Task<Errno> walk(ChainId chain, Goal goal);
  Task<Errno> walkRange(ChainId chain, Goal goal, IdRange range);
  // CORRUPT has the same meaning as for sendInOrder().
  Task<Errno> sendPage(std::vector<BlockId> blocks, Goal goal);
  Task<Errno> sendInOrder(std::vector<BlockId> blocks, size_t atOnce, Goal goal);
  // Returns CORRUPT if a block is bad on this store. All other blocks were sent then.
  Task<void> readAhead(std::vector<BlockId> blocks);
  Task<Errno> sendBlock(BlockId block, Goal goal);
  Task<Errno> sendLocked(BlockId block, Goal goal, UnitSet lost);

  const ReplicaParts parts_;
  Peers& peers_;
  RepairPace& pace_;

  std::set<ChainId> running_;
  uint32_t walking_ = 0;  // How many of the running resyncs are in walk().
  FifoLock nextToWalk_;
  FifoLock readingAhead_;
  Signal walkEnded_;
  uint64_t installed_ = 0, skipped_ = 0;
  BackgroundTasks tasks_{"resync has stopped"};
};

}  // namespace dfs
