#pragma once
// Brings a chain's syncing successor up to date.
//
// Resync (C1, C7) compares the successor's inventory with ours, page by page, where range digests differ (C15).
// A block is skipped only if both sides are committed and epoch, version, length and digest are equal.
// Each other one is sent whole under its exclusive lock, so that it is in order with live writes;
// what we do not have is removed there. Then `synced`: the successor syncs its disk and asks to
// serve (Y6). A new epoch starts it over, which is cheap: what is equal is skipped.
// Within a page, blocks go as they lie on the disk; those that share units go one by one in order of
// id, so that each finds the earlier ones there (C14).
// A block that is bad here is repaired first, also from the successor; its lost units go as such (B5).
//
// Thread: the loop's. Owner: Replication. Invariants:
//   1. One resync per chain, for its present epoch and successor.
//   2. At most kResyncChainsAtOnce * kResyncBlocksAtOnce pieces are in flight. A chain that cannot be resynced keeps no other waiting.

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
  Task<Errno> walkRange(ChainId chain, Goal goal, IdRange range);  // CORRUPT as below
  Task<Errno> sendPage(std::vector<BlockId> blocks, Goal goal);
  Task<Errno> sendInOrder(std::vector<BlockId> blocks, size_t atOnce, Goal goal);
  // CORRUPT: one is bad here; all others were sent.
  Task<void> readAhead(std::vector<BlockId> blocks);
  Task<Errno> sendBlock(BlockId block, Goal goal);
  Task<Errno> sendLocked(BlockId block, Goal goal, UnitSet lost);

  const ReplicaParts parts_;
  Peers& peers_;
  RepairPace& pace_;

  std::set<ChainId> running_;
  uint32_t walking_ = 0;  // of these
  FifoLock nextToWalk_;
  FifoLock readingAhead_;
  Signal walkEnded_;
  uint64_t installed_ = 0, skipped_ = 0;
  BackgroundTasks tasks_{"resync has stopped"};
};

}  // namespace dfs
