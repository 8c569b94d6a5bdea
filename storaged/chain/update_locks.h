#pragma once
// A fair reader-writer lock for each block: one update, or any number of reads.
//
// An update holds its lock until it is committed. So a read never meets an uncommitted or half
// written unit (C9), and the updates of one block reach the successor in order. A lock is granted
// with the block's record in memory, so its holder does not make the loop wait for the disk.
//
// Thread: the loop's. Owner: Server; outlives every Lock. Invariants:
//   1. An exclusive lock is the only one on its block.
//   2. Locks are granted in order of arrival: a stream of reads does not starve an update.
//   3. Two locks are taken in order of id, so there is no deadlock.

#include "storaged/block/block_store.h"

#include <kj/async.h>

#include <list>
#include <map>

namespace dfs {

class UpdateLocks {
 public:
  class Lock {
   public:
    Lock(UpdateLocks& locks, BlockId block, bool exclusive)
        : locks_(locks), block_(block), exclusive_(exclusive) {}
    ~Lock() noexcept(false) { locks_.end(block_, exclusive_); }
    KJ_DISALLOW_COPY(Lock);

   private:
    UpdateLocks& locks_;
    const BlockId block_;
    const bool exclusive_;
  };

  explicit UpdateLocks(BlockStore& store) : store_(store) {}
  KJ_DISALLOW_COPY(UpdateLocks);

  kj::Promise<kj::Own<Lock>> exclusive(BlockId block) { return enter(block, true); }
  kj::Promise<kj::Own<Lock>> shared(BlockId block) { return enter(block, false); }
  kj::Promise<kj::Own<Lock>> forRead(BlockId block) { return queue(block, false); }
  // Like shared(), but does not load the block's record, since BlockStore::read() fetches it
  // anyway.
  kj::Promise<kj::Own<Lock>> forUpdate(BlockId block, BlockId base);
  // Takes the exclusive lock of `block` together with a shared lock of `base`, which is another
  // block or zero.
  kj::Maybe<kj::Own<Lock>> tryExclusive(BlockId block);
  // Returns null if anybody holds the lock or waits for it.
  bool updated(BlockId block) const {
    // Returns whether an update holds the lock or waits for it. A read would then wait too.
    auto found = queues_.find(block);
    return found != queues_.end() && (found->second.writer || !found->second.waiters.empty());
  }

 private:
  struct Waiter {
    bool exclusive;
    kj::Own<kj::PromiseFulfiller<kj::Own<Lock>>> fulfiller;
  };
  struct Queue {
    uint32_t readers = 0;
    bool writer = false;
    std::list<Waiter> waiters;  // An empty list allocates nothing.
  };

  kj::Promise<kj::Own<Lock>> enter(BlockId block, bool exclusive);
  kj::Promise<kj::Own<Lock>> queue(BlockId block, bool exclusive);
  kj::Own<Lock> grant(Queue& q, BlockId block, bool exclusive);
  // REQUIRES: the queue has no writer.
  void end(BlockId block, bool exclusive);

  BlockStore& store_;
  std::map<BlockId, Queue> queues_;  // Has only the blocks whose lock is held or awaited.
};

}  // namespace dfs
