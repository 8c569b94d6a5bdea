#pragma once
// Replaces this store's replica of a block by another member's, and never by an older one (C16).
//
// Thread: the loop's. Owner: Replication.
// REQUIRES, for all but mend(): the caller holds the block's exclusive lock.

#include "storaged/replica/replica_parts.h"
#include "storaged/replica/unit_repair.h"

namespace dfs {

class ReplicaRepair {
 public:
  ReplicaRepair(const ReplicaParts& parts, UnitRepair& units) : parts_(parts), units_(units) {}
  KJ_DISALLOW_COPY(ReplicaRepair);

  Task<Errno> copyFrom(NodeId from, BlockId block, BlockVersion atLeast, Fetch how);
  // The copy is marked as committed.
  // Errors: STALE if the source is older or changes meanwhile; CORRUPT if it is bad; AGAIN;
  // NO_BLOCK; NO_SPACE.
  Task<Errno> copyFromAny(BlockId block, BlockVersion atLeast);
  // Copies from the first online member with an intact replica.
  // Errors: NO_BLOCK if there is no such member; AGAIN if a member that may have one did not
  // answer; NO_SPACE if this store is full.
  Task<Errno> salvageFrom(NodeId from, BlockId block, BlockVersion atLeast);
  // Like UnitRepair::take(), with the same requirements. Lost units are listed in BadBlocks.
  Task<Errno> salvageLongest(BlockId block);
  // Salvages the block from the serving members whose replicas are longer, if there are any.
  // Errors: AGAIN, NO_SPACE, CORRUPT.
  Task<Errno> mend(NodeId from, BlockId block);  // Implements StoreAdmin.mend.

 private:
  const ReplicaParts parts_;
  UnitRepair& units_;
};

}  // namespace dfs
