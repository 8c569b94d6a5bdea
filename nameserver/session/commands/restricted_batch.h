#pragma once
// Checks one batch of a restricted session, command by command, before any is applied (A22).
//
// Thread: the loop's. Owner: the batch, until it is applied. The constructor's arguments outlive
// this object.
// Invariants:
//   1. Each inode of a command either exists and is leased to the session, which may hold that
//      lease, or is created earlier in the batch, with a number that nobody else can use.
//   2. No command gives an inode a privilege, or moves an inode out of the session's sight or under
//      another quota. So the verdicts hold whichever of the earlier commands fail.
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
  // `sessionsOfMachine` counts the sessions of that session's machine. It bounds how far the batch
  // may exceed a quota (QuotaAdmission::overdraw()).

  KJ_DISALLOW_COPY(RestrictedBatch);

  // Fails with PERM if a restricted session may not queue such a command, with STALE if the command
  // concerns an inode whose lease the session lacks or may not hold, with INVAL if the new inode's
  // number is not the session's, with X_DEV if a rename leads under another quota or storage
  // policy, and with QUOTA if a new inode exceeds a quota by too much.
  Errno admit(Confinement& confinement, schema::Command::Reader command);

  bool isStillAdmitted(Confinement& confinement);
  // Repeats the checks after a wait, during which leases may have been lost.
  bool mayMoveDirectory() const { return mayMoveDirectory_; }
  // Returns whether the source of an admitted rename was an existing directory.

 private:
  using Move = std::pair<InodeId, InodeId>;
  // The source and target directory of a rename, each as its nearest existing ancestor.

  Errno admitCreate(Confinement& confinement, schema::Create::Reader create);
  Errno admitRename(schema::Rename::Reader rename);
  bool crossesNoBorder(const Move& move);
  bool holds(Confinement& confinement, InodeId ino);
  InodeId existingAncestor(uint64_t directory) const;
  // Returns the directory itself, unless this batch creates it.

  Queries& queries_;
  LeaseTable& leases_;
  QuotaAdmission& quotas_;
  const SessionId session_;
  const MachineId machine_;
  const size_t sessionsOfMachine_;

  std::set<InodeId> existing_;
  std::set<Move> moves_;
  std::map<InodeId, InodeId> created_;  // Maps each new inode to its nearest existing ancestor.
  std::vector<kj::Own<QuotaAdmission::InFlight>> overdrafts_;
  bool mayMoveDirectory_ = false;
};

}  // namespace dfs
