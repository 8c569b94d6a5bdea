#pragma once
// Who may touch a block: one update alone, or any number of reads, in order of arrival.
//
// An update keeps its turn until it is committed. So a read never meets an uncommitted or half
// written unit (C9), and the updates of one block reach the successor one after the other. A turn begins with the block's record
// in memory, so its holder does not make the loop wait for the disk.
//
// Thread: the loop's. Owner: Server; outlives every Turn. Invariants:
//   1. An exclusive turn of a block is the only one of it.
//   2. Nobody overtakes: a stream of reads does not starve an update.
//   3. Whoever holds two turns has taken them in order of id, so nobody waits in a ring.

#include "storaged/block/block_store.h"

#include <kj/async.h>

#include <deque>
#include <map>

namespace dfs {

class BlockTurns {
 public:
  class Turn {
   public:
    Turn(BlockTurns& turns, BlockId block, bool exclusive)
        : turns_(turns), block_(block), exclusive_(exclusive) {}
    ~Turn() noexcept(false) { turns_.end(block_, exclusive_); }
    KJ_DISALLOW_COPY(Turn);

   private:
    BlockTurns& turns_;
    const BlockId block_;
    const bool exclusive_;
  };

  explicit BlockTurns(BlockStore& store) : store_(store) {}
  KJ_DISALLOW_COPY(BlockTurns);

  kj::Promise<kj::Own<Turn>> exclusive(BlockId block) { return enter(block, true); }
  kj::Promise<kj::Own<Turn>> shared(BlockId block) { return enter(block, false); }
  kj::Promise<kj::Own<Turn>> forUpdate(BlockId block, BlockId base);
  // The exclusive turn of `block` together with a shared one of `base`, which is another block or zero.
  kj::Maybe<kj::Own<Turn>> tryExclusive(BlockId block);
  // Null if anybody has it or waits for it.
  bool updated(BlockId block) const {
    // Whether an update has it, or waits: then a read would wait, too.
    auto found = queues_.find(block);
    return found != queues_.end() && (found->second.writer || !found->second.waiters.empty());
  }

 private:
  struct Waiter {
    bool exclusive;
    kj::Own<kj::PromiseFulfiller<kj::Own<Turn>>> fulfiller;
  };
  struct Queue {
    uint32_t readers = 0;
    bool writer = false;
    std::deque<Waiter> waiters;
  };

  kj::Promise<kj::Own<Turn>> enter(BlockId block, bool exclusive);
  kj::Promise<kj::Own<Turn>> queue(BlockId block, bool exclusive);
  void end(BlockId block, bool exclusive);

  BlockStore& store_;
  std::map<BlockId, Queue> queues_;  // only blocks that somebody touches
};

}  // namespace dfs
