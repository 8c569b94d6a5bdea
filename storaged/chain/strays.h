#pragma once
// Deletes this store's blocks of chains that have gone on without it (H2).
//
// Thread: the loop's. Owner: Server.
// Invariants:
//   1. A block is deleted only while the view is fresh, knows the block's chain, and shows all its
//      replicas served elsewhere. Blocks of a chain that the view does not know stay, because the
//      name server may have been restored from an older copy (N6). So do those that this store,
//      having returned late from an outage, has yet to compare (C17).
//   2. Once this store is a member again and quiet() has resolved, no further block of that chain
//      is deleted.
//   3. A block stays while its chain has only bad replicas of it, so that `dfs rescue` can read it
//      here.

#include "storaged/block/block_store.h"
#include "storaged/chain/block_page.h"
#include "storaged/chain/update_locks.h"
#include "storaged/chain/view_keeper.h"

namespace dfs {

Task<std::vector<ChainId>> chainsOn(BlockStore& store, IdRange range = {{}, kLastBlock});
// Returns the chains of which the store has blocks in that range.

class Strays {
 public:
  using AskNeeded =
      kj::Function<kj::Promise<Outcome<std::vector<BlockId>>>(ChainId, std::vector<BlockId>)>;
  // Takes blocks in ascending order, and returns those of which the chain has only bad replicas.

  Strays(Env& env, ViewKeeper& keeper, BlockStore& store, UpdateLocks& locks, AskNeeded askNeeded);
  KJ_DISALLOW_COPY(Strays);

  kj::Promise<void> quiet() { return erasing_.shared().ignoreResult(); }

 private:
  Task<void> run();
  bool isStray(ChainId chain) const;
  Task<void> erase(ChainId chain);

  Env& env_;
  ViewKeeper& keeper_;
  BlockStore& store_;
  UpdateLocks& locks_;
  AskNeeded askNeeded_;
  FifoLock erasing_;
  kj::Promise<void> running_;
};

}  // namespace dfs
