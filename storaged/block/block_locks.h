#pragma once
// Locks the blocks that are being changed. No other block may begin to share their units meanwhile,
// since these may be overwritten.
//
// Thread: the loop's. Owner: DiskBlockStore; outlives its locks.

#include "common/async/waiting.h"
#include "common/base/ids.h"

#include <set>

namespace dfs::block {

class BlockLocks {
 public:
  bool isLocked(BlockId block) const { return locked_.contains(block); }
  kj::Promise<void> nextUnlock() { return unlocked_.next(); }
  auto lock(BlockId block) {
    // The lock is held until the result is destroyed. REQUIRES: the block is not locked.
    locked_.insert(block);
    return kj::defer([this, block]() {
      locked_.erase(block);
      unlocked_.wake();
    });
  }

 private:
  std::set<BlockId> locked_;
  Signal unlocked_;
};

}  // namespace dfs::block
