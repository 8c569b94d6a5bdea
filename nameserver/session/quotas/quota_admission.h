#pragma once
// The leader's work for quotas before it proposes a client's command. The state machine refuses
// what exceeds the totals. This class covers what the state machine cannot know, such as
// reservations (Q4, Q5).
//
// Thread: the loop's. Owner: Sessions, for one term. A `command` must outlive the returned promise.
// A quota is identified by the inode of its directory.

#include "nameserver/session/leases/lease_barrier.h"
#include "nameserver/session/quotas/quota_ledger.h"

namespace dfs {

class QuotaAdmission {
 public:
  QuotaAdmission(Env& env, Queries& queries, LeaseBarrier& barrier, QuotaLedger& ledger)
      : env_(env), queries_(queries), barrier_(barrier), ledger_(ledger) {}
  KJ_DISALLOW_COPY(QuotaAdmission);

  bool anyQuotas();
  InodeId quotaOf(InodeId ino);  // Returns the nearest quota over the inode, or 0 if there is none.
  bool forbidsFilling(InodeId file);
  // Returns whether the file is sparse, and a quota over it is exceeded by more than a reservation
  // could explain (Q9).

  std::vector<InodeId> crossing(schema::Command::Reader command);
  // Returns the inodes whose nearest quota a rename changes. Leases in their trees still name the
  // old quota.
  InodeId linkedAcross(schema::Command::Reader command);
  // The same for the link of an O_TMPFILE file. Returns 0 if the file's quota does not change.

  // The next six functions give up waiting after two seconds; makeRoom() may wait twice.
  Task<Errno> checkClone(schema::Command::Reader command);
  // Fails with QUOTA if deleted files that are still open take up the room that the clone needs
  // (Q6).
  Task<Errno> checkSetxattr(SessionId session, schema::Command::Reader command);
  // Fails with QUOTA if the attribute exceeds a quota's metadata limit, counting such files too.
  Task<void> makeRoom(SessionId session, schema::Command::Reader command);
  // Calls awaitRemovals() for what the command adds, and awaitReservations() if that then fits.
  // It does not report whether there is room.

  kj::Promise<void> awaitRemovals(SessionId session, const QuotaLedger::Chain& quotas,
                                  Usage needed);
  // If `needed` does not fit, waits for the removals that other clients have made under the full
  // quota and not sent yet (D3).
  Task<void> awaitReservations(InodeId from, InodeId to, Usage needed);
  // Waits until no reservation is in the way under the quotas of meta::quotasEntered(from, to).
  Task<void> reopenAfterMove(InodeId moved, kj::Own<LeaseBarrier::Closure> closure);
  // Keeps the moved tree closed to grants until its clients have returned the credit that does not
  // fit under the new quotas.

  class InFlight {
    // Growth that was admitted and may not be in the totals yet.
   public:
    InFlight(Usage& sum, Usage amount) : sum_(sum), amount_(amount) { sum_ = sum_ + amount_; }
    ~InFlight() { sum_ = sum_.less(amount_); }
    KJ_DISALLOW_COPY(InFlight);

   private:
    Usage& sum_;
    const Usage amount_;
  };
  static bool isExempt(schema::Command::Reader command);
  // Returns whether the state machine would apply the command even if it exceeds a quota.
  Outcome<std::vector<kj::Own<InFlight>>> overdraw(const MachineId& machine, size_t sessions,
                                                   schema::Command::Reader command);
  // Admits an exempt command of a restricted machine. Fails with QUOTA if the machine has gone
  // further over a limit than all the reservations of its sessions could explain. `sessions` is
  // their number. Keep the result until the command has been applied.
  Outcome<std::vector<kj::Own<InFlight>>> overdrawByCreate(const MachineId& machine,
                                                           size_t sessions, InodeId directory);
  // Likewise, for one new inode anywhere under that directory's quotas.

 private:
  struct Growth {
    InodeId from, to;  // The arguments for meta::quotasEntered().
    Usage amount;
  };
  struct Overdraft {
    Usage inFlight, spent;
    // `spent` is what the machine was admitted beyond the limit since the quota was last within it.
  };
  Outcome<std::vector<kj::Own<InFlight>>> overdraw(const MachineId& machine, size_t sessions,
                                                   QuotaLedger::Chain quotas, Usage amount);
  InodeId quotaExceededBy(schema::Setxattr::Reader set);  // Returns 0 if no quota is exceeded.
  bool exceedsMetadataLimit(schema::Command::Reader command);
  Growth growthOf(schema::Command::Reader command);
  QuotaLedger::Chain quotasOf(InodeId from, InodeId to);

  Env& env_;
  Queries& queries_;
  LeaseBarrier& barrier_;
  QuotaLedger& ledger_;
  std::map<InodeId, uint64_t> recalledMs_;
  // When directory leases were recalled under each quota, if that was during the last second.
  std::map<std::pair<MachineId, InodeId>, Overdraft> overdrafts_;
};

}  // namespace dfs
