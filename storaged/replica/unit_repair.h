#pragma once
// Puts a block together from the readable 4 KiB units of all its replicas (B6).
//
// A unit is taken from a replica of the same version, or from any replica where its bytes match the
// sum that is expected. The result is installed in a new slot and synced.
//
// Thread: the loop's. Owner: Server. Invariants:
//   1. One block is in memory at a time.
//   2. Other members answer without the block's lock, so two can repair from each other at once.
// REQUIRES, for each call: the caller has the block's exclusive lock and does not cancel the call.

#include "common/async/waiting.h"
#include "storaged/chain/bad_blocks.h"
#include "storaged/replica/replica_client.h"

namespace dfs {

class UnitRepair final : public BlockRepairer {
 public:
  UnitRepair(ViewKeeper& keeper, BlockStore& store, ReplicaClient& client)
      : keeper_(keeper), store_(store), client_(client) {}
  KJ_DISALLOW_COPY(UnitRepair);

  kj::Promise<Repaired> repair(BlockId block) override { return rebuild(block); }
  // Repairs this store's replica. The replica is left as it is if no unit can be repaired, or if
  // rewriting it would mark a unit as lost that may still be found.
  Task<Repaired> take(NodeId from, BlockId block, BlockVersion atLeast);
  // Replaces this store's replica by that node's, even a damaged one. Fails with STALE if that
  // replica is older or changes meanwhile.

 private:
  struct Image;  // Passed by reference, and lives in rebuild() or take().
  Task<Repaired> rebuild(BlockId block);
  Task<FetchedPiece> pieceOf(NodeId node, BlockId block, uint32_t offset, uint32_t bytes);
  Task<Errno> load(Image& image, NodeId from);
  Task<Repaired> complete(Image& image, NodeId except);
  Task<Errno> completeFrom(Image& image, NodeId node);
  Task<Errno> install(Image& image);

  ViewKeeper& keeper_;
  BlockStore& store_;
  ReplicaClient& client_;
  FifoLock memory_;
};

}  // namespace dfs
