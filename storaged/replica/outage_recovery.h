#pragma once
// Prepares a member to serve a chain without having been resynced.
//
// The member commits the updates that it has. A torn block is copied from another online member
// whose replica is intact and not older, or else accepted as it is (B4). If all members that served
// last have new boot ids, this member first copies from them what is newer there or missing here
// (C5), because its disk may have been rolled back. That step deletes nothing.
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
  // These two return CORRUPT if they have skipped blocks that are torn or bad at the other member.
  Task<Errno> takeBlock(BlockId block, BlockVersion at, NodeId from, bool acceptTorn);
  bool newerThan(BlockId block, BlockVersion at);
  // Returns whether `at` is newer than the version on this store.
  Task<Errno> recoverBlocks(ChainId chain);
  Task<Errno> recoverBlock(BlockId block);

  const ReplicaParts parts_;
  ReplicaRepair& repair_;
  std::set<ChainId> running_;
  BackgroundTasks tasks_{"recovery of a chain has stopped"};
};

}  // namespace dfs
