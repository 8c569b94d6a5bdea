#pragma once
// The RPCs of a returning client. After a reconnect it reclaims its leases, locks and pins (S5).
// After an eviction it asks whether it may still commit its unsaved writes (S8), and which of its
// queued commands were applied (D5).
//
// Thread: the loop's. Owner: Sessions, for one term. This object outlives its promises.
// Invariant: a reclaim may take several calls. Whatever they all omit is released only at the last
// call.

#include "nameserver/session/leases/lease_service.h"
#include "nameserver/session/locks/lock_service.h"

namespace dfs {

class ClientRecovery final : private SessionObserver {
 public:
  using Rpc = schema::Session;

  ClientRecovery(Queries& queries, Replicator& replicator, SessionTable& sessions,
                 GracePeriod& grace, OrphanPins& pins, LeaseService& leases, LockService& locks);
  KJ_DISALLOW_COPY(ClientRecovery);

  Task<Errno> claim(CallOrigin caller, Rpc::ClaimParams::Reader params,
                    Rpc::ClaimResults::Builder results);
  Task<Errno> lastUse(CallOrigin caller, Rpc::LastUseParams::Reader params,
                      Rpc::LastUseResults::Builder results);
  Task<Errno> appliedRequests(CallOrigin caller, Rpc::AppliedRequestsParams::Reader params,
                              Rpc::AppliedRequestsResults::Builder results);

 private:
  struct Claims {
    uint64_t attach = 0;
    std::set<InodeId> leases, pins;
    std::vector<FileLock> locks;
    bool hasForbiddenLock = false;
  };

  void sessionFenced(SessionId id, bool) override { unfinished_.erase(id); }
  Errno collect(CallOrigin caller, Rpc::ClaimParams::Reader params);
  bool holdsLockOn(const LiveSession& session, InodeId ino);
  Errno finish(LiveSession& session);
  bool hasLockPassed(SessionId id, InodeId ino, const std::set<SessionId>& predecessors);

  Queries& queries_;
  Replicator& replicator_;
  SessionTable& sessions_;
  GracePeriod& grace_;
  OrphanPins& pins_;
  LeaseService& leases_;
  LockService& locks_;
  std::map<SessionId, Claims> unfinished_;
};

}  // namespace dfs
