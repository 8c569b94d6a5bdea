#pragma once
// What a latecomer does before its replicas of a chain may be overwritten or deleted (C17): it
// compares them with the chain's, and sets aside each that may have a write which the chain lacks.
// If the chain has no version of a block at all, nothing competes with the replica here, and the
// latecomer also hands it to the head.
//
// Thread: the loop's. Owner: Server. Invariants:
//   1. At most one comparison runs for each chain. It erases a block only for want of space, once that is set aside.
//   2. A chain is reported as compared only when all that was set aside or handed over is durable.

#include "common/async/background_tasks.h"
#include "storaged/block/manifest.h"
#include "storaged/chain/set_aside_shelf.h"
#include "storaged/replica/replica_parts.h"

#include <set>

namespace dfs {

class LateComparison final {
 public:
  struct Sources {
    kj::Function<kj::Promise<Outcome<std::vector<BlockId>>>(std::vector<BlockId>)> notFreed;
    // Those of the blocks that a file may still use. AGAIN.
    kj::Function<kj::Promise<Outcome<SetAsideBytes>>(Manifest)> readCold;
  };

  LateComparison(const ReplicaParts& parts, SetAsideShelf& shelf, Sources sources);
  KJ_DISALLOW_COPY(LateComparison);

 private:
  struct Pass {
    ChainId chain;
    NodeId head;
    uint64_t resumedIn = 0;  // as Latecomer::epoch
  };

  void viewChanged();
  uint64_t pendingEpoch(ChainId chain) const;  // of the record that is yet to be answered; 0: none
  Task<void> run(ChainId chain);
  Task<Errno> compare(ChainId chain, uint64_t resumedIn);
  Task<Errno> comparePage(BlockPage ours, Pass pass);
  Task<Errno> handOver(BlockId block, NodeId head, uint64_t epoch);
  Task<Errno> setAsideOne(BlockId block);
  Task<Outcome<SetAsideBytes>> contentsOf(BlockId block, uint32_t length);

  const ReplicaParts parts_;
  SetAsideShelf& shelf_;
  Sources sources_;
  std::set<ChainId> running_;
  FifoLock turn_;  // one chain at a time, which bounds the memory
  BackgroundTasks tasks_{"the comparison of a chain has stopped"};
};

}  // namespace dfs
