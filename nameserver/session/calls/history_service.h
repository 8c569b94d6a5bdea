#pragma once
// The RPCs that read past states and snapshots, list versions and trash, purge them, and set
// retention rules (P, F). Clients cache only replies about snapshots (F14).
//
// Thread: the loop's. Owner: Sessions, for one term. This object outlives its promises.

#include "nameserver/meta/history/past_queries.h"
#include "nameserver/session/base/tree_requests.h"
#include "nameserver/session/leases/lease_barrier.h"
#include "nameserver/session/leases/lease_service.h"
#include "nameserver/session/leases/watches.h"
#include "nameserver/session/snapshots/restored_blocks.h"

namespace dfs {

class HistoryService {
 public:
  using Rpc = schema::Session;

  HistoryService(Queries& queries, Replicator& replicator, Stamper& stamper, SessionTable& sessions,
                 GracePeriod& grace, LeaseService& leases, LeaseBarrier& barrier,
                 RestoredBlocks& restoredBlocks, Watches& watches, TreeRequests& requests)
      : queries_(queries),
        replicator_(replicator),
        stamper_(stamper),
        sessions_(sessions),
        grace_(grace),
        leases_(leases),
        barrier_(barrier),
        restoredBlocks_(restoredBlocks),
        watches_(watches),
        requests_(requests) {}
  KJ_DISALLOW_COPY(HistoryService);

  Task<Errno> lookupAt(CallOrigin caller, Rpc::LookupAtParams::Reader params,
                       Rpc::LookupAtResults::Builder results);
  Task<Errno> readdirAt(CallOrigin caller, Rpc::ReaddirAtParams::Reader params,
                        Rpc::ReaddirAtResults::Builder results);
  Task<Errno> versions(CallOrigin caller, Rpc::VersionsParams::Reader params,
                       Rpc::VersionsResults::Builder results);
  Task<Errno> deleted(CallOrigin caller, Rpc::DeletedParams::Reader params,
                      Rpc::DeletedResults::Builder results);
  Task<Errno> purge(CallOrigin caller, Rpc::PurgeParams::Reader params,
                    Rpc::PurgeResults::Builder results);
  Task<Errno> keeping(CallOrigin caller, Rpc::KeepingParams::Reader params,
                      Rpc::KeepingResults::Builder results);

 private:
  PastQueries historyFor(CallOrigin caller);
  Task<Errno> setRule(CallOrigin caller, schema::Credentials::Reader user,
                      schema::SetKeeping::Reader wanted);
  kj::Promise<void> recallWriters(const std::vector<PastVersion>& entries);

  Queries& queries_;
  Replicator& replicator_;
  Stamper& stamper_;
  SessionTable& sessions_;
  GracePeriod& grace_;
  LeaseService& leases_;
  LeaseBarrier& barrier_;
  RestoredBlocks& restoredBlocks_;
  Watches& watches_;
  TreeRequests& requests_;
};

}  // namespace dfs
