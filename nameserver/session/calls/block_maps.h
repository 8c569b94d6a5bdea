#pragma once
// The RPCs that hand out a file's block map: rows() for reading, and acquire(), with the exclusive
// lease, for writing (G2).
//
// Thread: the loop's. Owner: Sessions, for one term. This object outlives its promises.
// Invariant: leadership is confirmed after the last wait for other sessions (S4, S11).

#include "nameserver/session/base/orphan_pins.h"
#include "nameserver/session/calls/lease_grants.h"
#include "nameserver/session/snapshots/snapshot_fence.h"

namespace dfs {

class BlockMaps {
 public:
  using Rpc = schema::Session;

  BlockMaps(Clock& clock, Queries& queries, Replicator& replicator, GracePeriod& grace,
            OrphanPins& pins, LeaseService& leases, ClientCaches& caches, LeaseBarrier& barrier,
            SnapshotFence& snapshotFence, LeaseGrants& grants)
      : clock_(clock),
        queries_(queries),
        replicator_(replicator),
        grace_(grace),
        pins_(pins),
        leases_(leases),
        caches_(caches),
        barrier_(barrier),
        snapshotFence_(snapshotFence),
        grants_(grants) {}
  KJ_DISALLOW_COPY(BlockMaps);

  Task<Errno> rows(CallOrigin caller, Rpc::RowsParams::Reader params,
                   Rpc::RowsResults::Builder results);
  Task<Errno> acquire(CallOrigin caller, Rpc::AcquireParams::Reader params,
                      Rpc::AcquireResults::Builder results);

 private:
  Task<Errno> grantLease(CallOrigin caller, Rpc::AcquireParams::Reader params,
                         Rpc::AcquireResults::Builder results);
  Outcome<InodeAttr> regularFile(CallOrigin caller, InodeId ino);
  Errno checkSeal(CallOrigin caller, InodeId ino, bool relocates);
  Errno replyWithLease(CallOrigin caller, InodeId ino, bool relocates,
                       Rpc::AcquireResults::Builder results);

  Clock& clock_;
  Queries& queries_;
  Replicator& replicator_;
  GracePeriod& grace_;
  OrphanPins& pins_;
  LeaseService& leases_;
  ClientCaches& caches_;
  LeaseBarrier& barrier_;
  SnapshotFence& snapshotFence_;
  LeaseGrants& grants_;
};

}  // namespace dfs
