#pragma once
// Checks one batch of a restricted session, command by command, before any is applied (A22).
//
// Thread: the loop's. Owner: the batch, until it is applied; what it is given outlives it.
// Invariants:
//   1. Each inode of a command exists, and the session may hold it; or the batch creates it earlier,
//      with a number that nobody else can use.
//   2. No command gives an inode a privilege, or moves one out of sight or under another quota. So
//      the verdicts hold whichever of the earlier commands fail.
// REQUIRES: no other batch of the session is in flight.

#include "nameserver/session/base/session_table.h"
#include "nameserver/session/leases/confinement.h"
#include "nameserver/session/quotas/quota_admission.h"

#include <map>
#include <set>
#include <utility>
#include <vector>

namespace dfs {

class RestrictedBatch {
 public:
  RestrictedBatch(Queries& queries, LeaseTable& leases, QuotaAdmission& quotas,
                  const LiveSession& session, size_t sessionsOfMachine);
  KJ_DISALLOW_COPY(RestrictedBatch);

  // PERM: it may not be queued. STALE: it concerns an inode that the session may not hold.
  // INVAL: the new inode's number is not the session's. X_DEV, QUOTA: a quota is in the way.
  Errno admit(Confinement& confinement, schema::Command::Reader command);
  bool isStillAdmitted(Confinement& confinement);  // after a wait, in which leases may have gone
  bool mayMoveDirectory() const { return mayMoveDirectory_; }

 private:
  using Move = std::pair<InodeId, InodeId>;  // from and to, as their nearest existing ancestors

  Errno admitCreate(Confinement& confinement, schema::Create::Reader create);
  Errno admitRename(schema::Rename::Reader rename);
  bool crossesNoBorder(const Move& move);
  bool holds(Confinement& confinement, InodeId ino);
  InodeId existingAncestor(uint64_t directory) const;  // or itself

  Queries& queries_;
  LeaseTable& leases_;
  QuotaAdmission& quotas_;
  const SessionId session_;
  const MachineId machine_;
  const size_t sessionsOfMachine_;

  std::set<InodeId> existing_;
  std::set<Move> moves_;
  std::map<InodeId, InodeId> created_;  // with its nearest existing ancestor
  std::vector<kj::Own<QuotaAdmission::InFlight>> overdrafts_;
  bool mayMoveDirectory_ = false;
};

}  // namespace dfs
