#pragma once
// Establishes that no writer can reach a block, for a change that the name server makes to it.
//
// The guard reads the block's version at its head, and only then checks that nobody holds the lease
// of the file that may write it. Whoever writes later changes the version, and the head refuses a
// request that names an older one. So the result is safe however late it is used, and by a deposed
// leader too (R7).
//
// Thread: the loop's. What it is given outlives it.

#include "nameserver/cluster/store_blocks.h"

namespace dfs {

struct GuardedBlock {
  ChainReplica head;
  StoredExtent stored;      // the version that a change must name
  uint32_t referenced = 0;  // as BlockReferences::length; no power cut makes it longer
};

class BlockGuard {
 public:
  using IsLeased = kj::Function<bool(InodeId file)>;
  BlockGuard(Env& env, Queries& queries, Replicator& replicator, StoreAccess& cluster,
             IsLeased isLeased)
      : env_(env),
        queries_(queries),
        replicator_(replicator),
        cluster_(cluster),
        isLeased_(kj::mv(isLeased)) {}
  KJ_DISALLOW_COPY(BlockGuard);

  Task<Outcome<GuardedBlock>> guard(BlockId block);
  // AGAIN: its file is leased, or as askExtents(). REQUIRES: the holders of leases are known (S5).

 private:
  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  StoreAccess& cluster_;
  IsLeased isLeased_;
};

}  // namespace dfs
