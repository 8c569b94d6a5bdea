#pragma once
// What a member does before it serves a chain without having been resynced.
//
// It commits what it has. A torn block is copied from another online member whose replica is intact
// and not older, or else accepted (B4). If all that served last have new boot ids, it first copies
// from them what is newer there or missing here (C5): its disk may have been rolled back. Nothing
// is deleted by that.
//
// Thread: the loop's. Owner: Replication. Invariant: at most one recovery runs for each chain.

#include "common/async/background_tasks.h"
#include "storaged/replica/replica_repair.h"

#include <set>

namespace dfs {

class OutageRecovery final {
 public:
  OutageRecovery(const ReplicaParts& parts, ReplicaRepair& repair);
  KJ_DISALLOW_COPY(OutageRecovery);

 private:
  void viewChanged();
  Task<void> recover(ChainId chain);
  Task<Errno> takeNewer(ChainId chain, std::set<NodeId>* ahead);
  Task<Errno> takeNewerFrom(ChainId chain, NodeId other, bool acceptTorn, std::set<NodeId>* ahead);
  Task<Errno> takeNewerIn(IdRange range, NodeId other, bool acceptTorn, std::set<NodeId>* ahead);
  // Both: CORRUPT: some blocks are torn or bad there, and were skipped.
  Task<Errno> takeBlock(BlockId block, BlockVersion at, NodeId from, bool acceptTorn);
  bool newerThan(BlockId block, BlockVersion at);  // than what is here
  Task<Errno> recoverBlocks(ChainId chain);
  Task<Errno> recoverBlock(BlockId block);

  const ReplicaParts parts_;
  ReplicaRepair& repair_;
  std::set<ChainId> running_;
  BackgroundTasks tasks_{"recovery of a chain has stopped"};
};

}  // namespace dfs
