#pragma once
// Returns to the local file system the space of units that no longer hold data: those that a write
// has cleared within a block's slot. After a start it visits every slot once, for what a crash or
// an older release has left.
//
// Thread: the loop's. Owner: DiskBlockStore.
// Invariants:
//   1. A unit is punched only after the intent that cleared it is synced, so no crash brings it back.
//   2. No write to the block runs meanwhile, and its slot is not reused.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/ids.h"

#include <set>
#include <vector>

namespace dfs::block {

class DiskBlockStore;

class HolePuncher {
 public:
  explicit HolePuncher(DiskBlockStore& store) : store_(store) {}
  KJ_DISALLOW_COPY(HolePuncher);

  void noteCleared(BlockId block);
  bool isAt(BlockId block) const { return current_ == block; }  // writes must await movedOn()
  kj::Promise<void> movedOn() { return movedOn_.next(); }

  Task<void> run();
  Task<void> sweep();  // REQUIRES: the free slots are known

 private:
  struct Hole {
    uint32_t offset, bytes;
  };
  std::vector<Hole> holesOf(BlockId block);
  Task<void> punch(BlockId block);
  kj::Promise<void> pause(uint64_t ms);

  DiskBlockStore& store_;
  std::set<BlockId> cleared_;
  FifoLock turn_;
  BlockId current_;
  Signal noted_, movedOn_;
};

}  // namespace dfs::block
