#pragma once
// What the leader does for quotas before it proposes a client's command. The state machine refuses
// what exceeds the totals; this covers what it cannot know (Q4, Q5).
//
// Thread: the loop's. Owner: Sessions, for one term. Commands outlive the promises.

#include "nameserver/session/leases/lease_barrier.h"
#include "nameserver/session/quotas/quota_ledger.h"

namespace dfs {

class QuotaAdmission {
 public:
  QuotaAdmission(Env& env, Queries& queries, LeaseBarrier& barrier, QuotaLedger& ledger)
      : env_(env), queries_(queries), barrier_(barrier), ledger_(ledger) {}
  KJ_DISALLOW_COPY(QuotaAdmission);

  bool anyQuotas();
  InodeId quotaOf(InodeId ino);  // the nearest; 0: none
  bool forbidsFilling(InodeId file);
  // It is sparse, and a quota over it is exceeded by more than a reservation could explain (Q9).

  std::vector<InodeId> crossing(schema::Command::Reader command);
  // What it takes from under one nearest quota to another. Leases there name the old one.
  InodeId linkedAcross(schema::Command::Reader command);  // the same for O_TMPFILE; 0: none

  // Each waits two seconds at most.
  Task<Errno> checkClone(schema::Command::Reader command);  // QUOTA: open files take its room (Q6)
  Task<Errno> checkSetxattr(SessionId session, schema::Command::Reader command);  // likewise
  Task<void> makeRoom(SessionId session, schema::Command::Reader command);
  kj::Promise<void> awaitRemovals(SessionId session, const QuotaLedger::Chain& quotas,
                                  Usage needed);
  // If that does not fit: for what other clients have deleted there and not sent yet (D3).
  Task<void> awaitReservations(InodeId from, InodeId to, Usage needed);
  // Until none is in the way under meta::quotasEntered().
  Task<void> reopenAfterMove(InodeId moved, kj::Own<LeaseBarrier::Closure> closure);
  // Keeps that tree closed until its clients have returned the credit that no longer fits.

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
  static bool isExempt(schema::Command::Reader command);  // the state machine would not refuse it
  Outcome<std::vector<kj::Own<InFlight>>> overdraw(const MachineId& machine, size_t sessions,
                                                   schema::Command::Reader command);
  // Such a command of a restricted machine. QUOTA: it has gone further over a limit than all the
  // reservations of its sessions could explain.
  Outcome<std::vector<kj::Own<InFlight>>> overdrawByCreate(const MachineId& machine,
                                                           size_t sessions, InodeId directory);
  // Likewise, for one new inode anywhere under that directory's quotas.

 private:
  struct Growth {
    InodeId from, to;  // as of meta::quotasEntered()
    Usage amount;
  };
  struct Overdraft {
    Usage inFlight, spent;
  };
  Outcome<std::vector<kj::Own<InFlight>>> overdraw(const MachineId& machine, size_t sessions,
                                                   QuotaLedger::Chain quotas, Usage amount);
  InodeId quotaExceededBy(schema::Setxattr::Reader set);  // 0: none
  bool exceedsMetadataLimit(schema::Command::Reader command);
  Growth growthOf(schema::Command::Reader command);
  QuotaLedger::Chain quotasOf(InodeId from, InodeId to);

  Env& env_;
  Queries& queries_;
  LeaseBarrier& barrier_;
  QuotaLedger& ledger_;
  std::map<InodeId, uint64_t> recalledMs_;  // by quota, during the last second
  std::map<std::pair<MachineId, InodeId>, Overdraft> overdrafts_;
};

}  // namespace dfs
