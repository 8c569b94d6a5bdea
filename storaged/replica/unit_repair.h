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
  // Of the replica here. It is left as it is if that helps no unit, or would give one up too early.
  Task<Repaired> take(NodeId from, BlockId block, BlockVersion atLeast);
  // Replaces the replica here by that node's, even a damaged one. STALE: it is older, or changes.

 private:
  struct Image;  // by reference: it lives in rebuild() or take()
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
