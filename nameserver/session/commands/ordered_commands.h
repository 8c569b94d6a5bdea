#pragma once
// Serves Session.applyInOrder, which applies a batch of write-back commands. The client has
// acknowledged them to its applications already, because it holds the leases of all that they touch
// (rules D). After a client's crash, its successor sends the batch with Session.takeOver (U8).
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives its promises and `tasks`.
// Invariants:
//   1. The commands of a batch are proposed without a wait between them, so they are applied in
//      order.
//   2. They never wait for a lease. That could deadlock, because the client answers a recall only
//      after they are done.
//   3. A restricted session has at most one batch in flight, which RestrictedBatch checks (A22).

#include "common/async/waiting.h"
#include "nameserver/session/commands/command_pipeline.h"
#include "nameserver/session/leases/client_caches.h"
#include "nameserver/session/leases/lease_service.h"
#include "nameserver/session/quotas/quota_admission.h"

#include <set>

namespace dfs {

class OrderedCommands {
 public:
  using Rpc = schema::Session;

  OrderedCommands(Queries& queries, Replicator& replicator, RollbackDetector& cluster,
                  Stamper& stamper, SessionTable& sessions, GracePeriod& grace, Holders& holders,
                  LeaseService& leases, ClientCaches& caches, QuotaAdmission& quotas,
                  CommandPipeline& pipeline, UnsyncedCommands& unsynced, kj::TaskSet& tasks)
      : queries_(queries),
        replicator_(replicator),
        cluster_(cluster),
        stamper_(stamper),
        sessions_(sessions),
        grace_(grace),
        holders_(holders),
        leases_(leases),
        caches_(caches),
        quotas_(quotas),
        pipeline_(pipeline),
        unsynced_(unsynced),
        tasks_(tasks) {}
  KJ_DISALLOW_COPY(OrderedCommands);

  Task<Errno> applyInOrder(CallOrigin caller, Rpc::ApplyInOrderParams::Reader params,
                           Rpc::ApplyInOrderResults::Builder results);
  Task<Errno> takeOver(CallOrigin caller, Rpc::TakeOverParams::Reader params,
                       Rpc::TakeOverResults::Builder results);
  uint64_t commandCount() const { return commandCount_; }

 private:
  struct Batch;

  using Commands = capnp::List<Rpc::Ordered>::Reader;

  Task<kj::Own<Batch>> apply(CallOrigin sender, Commands commands, bool keepsTimes,
                             kj::Function<void()> whenAllProposed);
  bool acceptsInherited(SessionId sender);
  void reserveFiles(SessionId successor, const std::set<SessionId>& predecessors,
                    capnp::List<uint64_t>::Reader files, Rpc::TakeOverResults::Builder results);
  Task<void> addRestricted(CallOrigin sender, Commands commands, Batch& batch);
  void addAdmitted(SessionId id, Commands commands, Batch& batch);
  bool add(SessionId id, Rpc::Ordered::Reader one, Batch& batch);
  // Returns false if the session lacks a lease that the command needs.
  bool holdsLeases(SessionId id, Rpc::Ordered::Reader one);
  // Also takes the lease of an inode that the command creates.
  kj::Promise<void> propose(SessionId id, Commands commands, Batch& batch);
  static Task<void> keepUntilApplied(kj::Promise<void> applied, kj::Own<Batch> batch,
                                     kj::Own<kj::PromiseFulfiller<kj::Own<Batch>>> done);
  bool allowCaching(SessionId id, const Batch& batch);

  Queries& queries_;
  Replicator& replicator_;
  RollbackDetector& cluster_;
  Stamper& stamper_;
  SessionTable& sessions_;
  GracePeriod& grace_;
  Holders& holders_;
  LeaseService& leases_;
  ClientCaches& caches_;
  QuotaAdmission& quotas_;
  CommandPipeline& pipeline_;
  UnsyncedCommands& unsynced_;
  kj::TaskSet& tasks_;
  uint64_t commandCount_ = 0;
  std::set<SessionId> restrictedInFlight_;
  Signal restrictedDone_;
};

}  // namespace dfs
