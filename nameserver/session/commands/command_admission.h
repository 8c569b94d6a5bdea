#pragma once
// The first stage of CommandPipeline: waits until a command may be proposed, or refuses it.
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives its promises and PendingCommands.
// Invariant: no two commands in flight touch the same directory entry. So when a command is
// applied, its names refer to the inodes whose leases were recalled for it (G6).

#include "nameserver/session/calls/integrity_service.h"
#include "nameserver/session/commands/needs.h"
#include "nameserver/session/leases/lease_service.h"
#include "nameserver/session/leases/watches.h"
#include "nameserver/session/quotas/quota_admission.h"

namespace dfs {

struct PendingCommand {
  // What one command holds on its way through the pipeline.
  Needs needs;  // Valid until the command is admitted.
  OutcomeMessage outcome;
  // These are held until the reply is built.
  std::map<InodeId, kj::Own<LeaseTable::Hold>> holds;
  kj::Own<Watches::Change> invalidation;
  // These are held until the command is applied.
  LeaseBarrier::Closures closures;
  std::vector<kj::Own<QuotaAdmission::InFlight>> overdrafts;
  kj::Own<void> inFlight;  // Reserves the command's names, and marks the file's data as changing.
};

class CommandAdmission {
 public:
  CommandAdmission(Queries& queries, Replicator& replicator, SessionTable& sessions,
                   OrphanPins& pins, LeaseService& leases, LeaseBarrier& barrier,
                   QuotaAdmission& quotas, IntegrityService& integrity)
      : queries_(queries),
        replicator_(replicator),
        sessions_(sessions),
        pins_(pins),
        leases_(leases),
        barrier_(barrier),
        quotas_(quotas),
        integrity_(integrity) {}
  KJ_DISALLOW_COPY(CommandAdmission);

  Task<Errno> prepare(CallOrigin caller, schema::Command::Reader command, PendingCommand& pending);
  // Recalls leases and waits for names and quotas. Throws OVERLOADED if the command's directory
  // entries keep changing.
  // REQUIRES: `command` and `pending` outlive the task.
  Errno admit(CallOrigin caller, schema::Command::Reader command, PendingCommand& pending);
  // If this returns OK, the command is in flight.
  // REQUIRES: no wait since prepare().

 private:
  Task<void> acquireNeeds(SessionId id, schema::Command::Reader command, PendingCommand& pending);
  Task<Errno> awaitQuotas(SessionId id, schema::Command::Reader command);
  Task<Errno> acquireAtBorders(CallOrigin caller, schema::Command::Reader command,
                               PendingCommand& pending, bool hasQuotas);
  bool isTrustedRelocation(CallOrigin caller, schema::Command::Reader command);
  // Returns whether the command only relocates a file's blocks, for an unrestricted session. Write
  // recovery does not count that as a conflicting write (S8).
  Errno check(CallOrigin caller, schema::Command::Reader command, PendingCommand& pending);
  void release(const Needs& needs);

  Queries& queries_;
  Replicator& replicator_;
  SessionTable& sessions_;
  OrphanPins& pins_;
  LeaseService& leases_;
  LeaseBarrier& barrier_;
  QuotaAdmission& quotas_;
  IntegrityService& integrity_;
  std::set<NameKey> namesInFlight_;
  Signal namesReleased_;
};

}  // namespace dfs
