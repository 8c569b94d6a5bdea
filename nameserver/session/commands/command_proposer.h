#pragma once
// The second stage of CommandPipeline: waits for a command's invalidations, and has it logged and
// applied.
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives `tasks`.
// Invariant: a command keeps what it holds until its outcome is known, even if its RPC is
// cancelled, because the command may be applied at any time.

#include "nameserver/session/commands/command_admission.h"
#include "nameserver/session/space/hole_audit.h"

namespace dfs {

class CommandProposer {
 public:
  CommandProposer(Queries& queries, Replicator& replicator, Stamper& stamper,
                  SessionTable& sessions, Holders& holders, LeaseService& leases,
                  LeaseBarrier& barrier, QuotaAdmission& quotas, HoleAudit& holes,
                  kj::TaskSet& tasks)
      : queries_(queries),
        replicator_(replicator),
        stamper_(stamper),
        sessions_(sessions),
        holders_(holders),
        leases_(leases),
        barrier_(barrier),
        quotas_(quotas),
        holes_(holes),
        tasks_(tasks) {}
  KJ_DISALLOW_COPY(CommandProposer);

  Durable durabilityOf(CallOrigin caller, schema::Command::Reader command);
  // Returns SOON if the reply may precede the sync of the log (Y9), and NOW otherwise.
  kj::Promise<kj::Own<PendingCommand>> propose(SessionId id, schema::Command::Reader command,
                                               Durable when, kj::Own<PendingCommand> pending);
  // Returns `pending` with its outcome. Throws DISCONNECTED or OVERLOADED; the client then retries.
  // REQUIRES: no wait since the command was admitted and its invalidation began.

 private:
  using Done = kj::Own<kj::PromiseFulfiller<kj::Own<PendingCommand>>>;
  Task<void> run(SessionId id, CommandMessage command, Durable when,
                 kj::Own<PendingCommand> pending, Done done);
  kj::Maybe<kj::Exception> recheck(SessionId id, schema::Command::Reader command);

  Queries& queries_;
  Replicator& replicator_;
  Stamper& stamper_;
  SessionTable& sessions_;
  Holders& holders_;
  LeaseService& leases_;
  LeaseBarrier& barrier_;
  QuotaAdmission& quotas_;
  HoleAudit& holes_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
