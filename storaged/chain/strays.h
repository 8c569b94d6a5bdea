#pragma once
// Deletes what lies here of chains that have gone on without this store (H2).
//
// Thread: the loop's. Owner: Server. Invariants:
//   1. A block goes only while the view is fresh, knows its chain, and has all its copies served elsewhere. Blocks of a chain that
//      the view does not know stay: the name server may have been put back (N6). So do those that a latecomer has yet to compare (C17).
//   2. Once this store is a member again and quiet() has resolved, no more of that chain goes.
//   3. A block stays while its chain has only bad replicas of it, so that `dfs rescue` can read it here.

#include "storaged/block/block_store.h"
#include "storaged/chain/block_page.h"
#include "storaged/chain/update_locks.h"
#include "storaged/chain/view_keeper.h"

namespace dfs {

Task<std::vector<ChainId>> chainsOn(BlockStore& store, IdRange range = {{}, kLastBlock});
// Those of which it has blocks in that range.

class Strays {
 public:
  using AskNeeded =
      kj::Function<kj::Promise<Outcome<std::vector<BlockId>>>(ChainId, std::vector<BlockId>)>;
  // Those of these ascending blocks of which the chain has only bad replicas.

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
