#include "storaged/chain/update_locks.h"

#include <kj/debug.h>

namespace dfs {

kj::Promise<kj::Own<UpdateLocks::Lock>> UpdateLocks::enter(BlockId block, bool exclusive) {
  return queue(block, exclusive).then([this, block](kj::Own<Lock> lock) {
    return store_.prefetch(block).then([lock = kj::mv(lock)]() mutable { return kj::mv(lock); });
  });
}

kj::Promise<kj::Own<UpdateLocks::Lock>> UpdateLocks::queue(BlockId block, bool exclusive) {
  auto& q = queues_[block];
  bool free = q.waiters.empty() && !q.writer && (!exclusive || q.readers == 0);
  if (free) return grant(q, block, exclusive);
  auto paf = kj::newPromiseAndFulfiller<kj::Own<Lock>>();
  q.waiters.push_back({exclusive, kj::mv(paf.fulfiller)});
  return kj::mv(paf.promise);
}

kj::Promise<kj::Own<UpdateLocks::Lock>> UpdateLocks::forUpdate(BlockId block, BlockId base) {
  if (base == BlockId()) return exclusive(block);
  BlockId low = kj::min(block, base), high = kj::max(block, base);
  return enter(low, low == block).then([this, high, block](kj::Own<Lock> first) {
    return enter(high, high == block).then([first = kj::mv(first)](kj::Own<Lock> second) mutable {
      return second.attach(kj::mv(first));
    });
  });
}

kj::Maybe<kj::Own<UpdateLocks::Lock>> UpdateLocks::tryExclusive(BlockId block) {
  if (queues_.count(block) != 0) return nullptr;
  return grant(queues_[block], block, true);
}

kj::Own<UpdateLocks::Lock> UpdateLocks::grant(Queue& q, BlockId block, bool exclusive) {
  q.writer = exclusive;
  q.readers += !exclusive;
  return kj::heap<Lock>(*this, block, exclusive);
}

void UpdateLocks::end(BlockId block, bool exclusive) {
  auto it = queues_.find(block);
  KJ_ASSERT(it != queues_.end());
  auto& q = it->second;
  if (exclusive) {
    q.writer = false;
  } else {
    --q.readers;
  }
  while (!q.waiters.empty()) {
    auto& first = q.waiters.front();
    if (!first.fulfiller->isWaiting()) {  // gave up
      q.waiters.pop_front();
      continue;
    }
    if (q.writer || (first.exclusive && q.readers > 0)) return;
    auto next = kj::mv(first);
    q.waiters.pop_front();
    // If the waiter is gone by the time this reaches it, the Lock goes with the promise and ends.
    next.fulfiller->fulfill(grant(q, block, next.exclusive));
  }
  if (!q.writer && q.readers == 0) queues_.erase(it);
}

}  // namespace dfs
