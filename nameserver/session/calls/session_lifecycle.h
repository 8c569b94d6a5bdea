#pragma once
// The RPCs that open, resume, renew and close a session.
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives its promises.

#include "nameserver/session/leases/client_caches.h"
#include "nameserver/session/leases/lease_service.h"

namespace dfs {

class SessionLifecycle {
 public:
  using Rpc = schema::Session;
  using AttachParams = schema::NameServer::AttachParams::Reader;
  using AttachResults = schema::NameServer::AttachResults::Builder;
  struct Attached {
    CallOrigin origin;
    bool restricted;
  };

  SessionLifecycle(Clock& clock, Queries& queries, Replicator& replicator,
                   RollbackDetector& cluster, Stamper& stamper, SessionTable& sessions,
                   LeaseService& leases, ClientCaches& caches)
      : clock_(clock),
        queries_(queries),
        replicator_(replicator),
        cluster_(cluster),
        stamper_(stamper),
        sessions_(sessions),
        leases_(leases),
        caches_(caches) {}
  KJ_DISALLOW_COPY(SessionLifecycle);

  Task<Outcome<Attached>> attach(uint64_t connection, RpcCaller peer, AttachParams params,
                                 AttachResults results);
  // Fills in all of `results` except the error and the Session capability.
  Task<Errno> renew(CallOrigin caller, Rpc::RenewParams::Reader params,
                    Rpc::RenewResults::Builder results);

  // These two resolve when the session's end is committed, so they must not be among the calls that
  // the end cancels.
  Task<Errno> end(CallOrigin caller);
  Task<Errno> died(RpcCaller peer, SessionId id);
  // Ends a session whose process has died. Fails with STALE if the session is not one of that peer.

 private:
  Errno checkAttach(const RpcCaller& peer, AttachParams params, AttachResults results);
  void negotiate(LiveSession& session, AttachParams params);
  bool delaysNames(schema::Names wanted);
  void describe(const LiveSession& session, AttachResults results);

  Clock& clock_;
  Queries& queries_;
  Replicator& replicator_;
  RollbackDetector& cluster_;
  Stamper& stamper_;
  SessionTable& sessions_;
  LeaseService& leases_;
  ClientCaches& caches_;
};

}  // namespace dfs
