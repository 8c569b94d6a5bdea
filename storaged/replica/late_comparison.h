#pragma once
// A latecomer is a member that returns after its chain has resumed without it. Before its replicas
// may be overwritten or deleted, this class compares them with the chain's, and sets aside each
// that may have a write which the chain lacks (C17). If the chain has no version of a block at all,
// nothing competes with the replica here, and the latecomer also hands it to the head.
//
// Thread: the loop's. Owner: Server. Invariants:
//   1. At most one comparison runs for each chain. It erases a block only for lack of space, and
//      only once that block is set aside.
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
    // Returns those of the blocks that a file may still use. Errors: AGAIN.
    kj::Function<kj::Promise<Outcome<SetAsideBytes>>(Manifest)> readCold;
  };

  LateComparison(const ReplicaParts& parts, SetAsideShelf& shelf, Sources sources);
  KJ_DISALLOW_COPY(LateComparison);

 private:
  struct Pass {
    ChainId chain;
    NodeId head;
    uint64_t resumedIn = 0;  // The epoch in which the chain resumed, as in Latecomer::epoch.
  };

  void viewChanged();
  uint64_t pendingEpoch(ChainId chain) const;
  // Returns the epoch of this store's latecomer record if the comparison is still due, and
  // otherwise 0.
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
  FifoLock turn_;  // Compares one chain at a time, which bounds the memory.
  BackgroundTasks tasks_{"the comparison of a chain has stopped"};
};

}  // namespace dfs
