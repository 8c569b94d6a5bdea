#pragma once
// The RPCs that let clients talk to stores directly: preallocated ids, the cluster view, and the
// answers that stores need to check a restricted client's access (A15).
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives its promises.

#include "nameserver/session/leases/lease_service.h"

namespace dfs {

class StorageCalls {
 public:
  using Rpc = schema::Session;

  StorageCalls(Clock& clock, Queries& queries, Replicator& replicator, Placement& cluster,
               Stamper& stamper, SessionTable& sessions, GracePeriod& grace, LeaseService& leases)
      : clock_(clock),
        queries_(queries),
        replicator_(replicator),
        cluster_(cluster),
        stamper_(stamper),
        sessions_(sessions),
        grace_(grace),
        leases_(leases) {}
  KJ_DISALLOW_COPY(StorageCalls);

  Task<Errno> allot(CallOrigin caller, Rpc::AllotParams::Reader params,
                    Rpc::AllotResults::Builder results);
  Task<Errno> view(CallOrigin caller, Rpc::ViewParams::Reader params,
                   Rpc::ViewResults::Builder results);
  Task<Errno> blockRights(schema::Registry::BlockRightsParams::Reader params,
                          schema::Registry::BlockRightsResults::Builder results);
  Task<void> announceViews();
  // Tells the clients of each new view, and never returns. A client that misses an announcement
  // asks with view().

 private:
  Task<Outcome<Places>> place(CallOrigin caller, Rpc::AllotParams::Reader params);
  Task<bool> mayUse(CallOrigin caller, std::function<bool(StoragePolicy)> isWanted);
  // For a restricted session, returns whether a policy that satisfies `isWanted` is the default
  // policy, or applies to something that the session can write.

  Clock& clock_;
  Queries& queries_;
  Replicator& replicator_;
  Placement& cluster_;
  Stamper& stamper_;
  SessionTable& sessions_;
  GracePeriod& grace_;
  LeaseService& leases_;
};

}  // namespace dfs
