#pragma once
// Replaces the replica here by another member's, and never by an older one (C16).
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
  // The copy is committed. STALE: the source is older, or changes; CORRUPT: it is bad; AGAIN,
  // NO_BLOCK, NO_SPACE.
  Task<Errno> copyFromAny(BlockId block, BlockVersion atLeast);
  // From the first online member with an intact replica. NO_BLOCK: there is none; AGAIN: one that
  // may have it did not answer; NO_SPACE: here.
  Task<Errno> salvageFrom(NodeId from, BlockId block, BlockVersion atLeast);
  // As UnitRepair::take, with its requirements. Lost units are listed in BadBlocks.
  Task<Errno> salvageLongest(BlockId block);
  // From the serving members whose replicas are longer, if any. AGAIN, NO_SPACE, CORRUPT.
  Task<Errno> mend(NodeId from, BlockId block);  // as StoreAdmin.mend

 private:
  const ReplicaParts parts_;
  UnitRepair& units_;
};

}  // namespace dfs
