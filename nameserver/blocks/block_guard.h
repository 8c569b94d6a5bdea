#pragma once
// Ensures that no writer can reach a block, before the name server changes that block.
//
// The guard reads the block's version at the chain's head, and only then checks that nobody holds
// the lease of the file that may write the block. Any later write changes the version, and the head
// refuses a request that names an older one. So the result is safe however late it is used, even by
// a deposed leader (R7).
//
// Thread: the loop's. The constructor's arguments outlive it.

#include "nameserver/cluster/store_blocks.h"

namespace dfs {

struct GuardedBlock {
  ChainReplica head;
  StoredExtent stored;      // Has the version that a change must name.
  uint32_t referenced = 0;  // As BlockReferences::length. No power failure can make it longer.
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
  // Fails with AGAIN if the block's file is leased or its chain does not serve, and otherwise as
  // askExtents() does.
  // REQUIRES: the holders of leases are known (S5).

 private:
  Env& env_;
  Queries& queries_;
  Replicator& replicator_;
  StoreAccess& cluster_;
  IsLeased isLeased_;
};

}  // namespace dfs
