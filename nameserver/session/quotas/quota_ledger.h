#pragma once
// Tracks what is promised under each quota but is not in its totals: clients' reservations (Q4),
// and deleted files that are still open (Q6).
//
// Thread: the loop's. Owner: Sessions, for one term. It begins empty; clients report what they
// hold several times a second.
// Invariant: nothing is granted that would take totals and promises together past a limit.

#include "common/base/env.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/quotas/quota.h"
#include "nameserver/session/base/orphan_pins.h"

namespace dfs {

class QuotaLedger final : private SessionObserver {
 public:
  using Chain = std::vector<meta::Quota>;

  QuotaLedger(Clock& clock, Queries& queries, SessionTable& sessions, OrphanPins& pins)
      : clock_(clock), queries_(queries), pins_(pins) {
    sessions.observe(*this);
  }
  KJ_DISALLOW_COPY(QuotaLedger);

  struct Request {
    InodeId quota;
    Usage held, needed, wanted;
  };
  struct Reply {
    Usage granted;
    bool tight = false;
    uint32_t patienceMs = 0;
  };
  Reply reserve(SessionId session, const Request& request);  // Implements Session.reserve.

  bool reclaim(const Chain& quotas, Usage needed);
  // Returns true if reservations are in the way of `needed`. Their holders are then asked to return
  // them.
  Chain withOpenFiles(Chain quotas);
  // Returns the quotas with deleted but open files added to their usage.
  std::vector<InodeId> quotasWithReservations() const;
  bool noteMoved(InodeId directory);
  // Makes the reservations under the moved directory's quota count against the quotas that are over
  // it now. Returns false if there are no such reservations.

  void tick();  // forgets the reservations of silent clients

 private:
  using Key = std::pair<SessionId, InodeId>;
  struct Reservation {
    Usage amount;
    Chain quotas;
    uint64_t heardMs = 0;
  };

  void sessionFenced(SessionId session, bool) override;
  void set(const Key& key, Reservation reservation);
  template <typename Which> void releaseIf(Which which);
  Usage reservedUnder(InodeId quota) const;

  Clock& clock_;
  Queries& queries_;
  OrphanPins& pins_;
  std::map<Key, Reservation> reservations_;
  std::map<InodeId, Usage> reserved_;  // The sums of the reservations, by each quota that applies.
  std::map<InodeId, uint64_t> tightUntilMs_;
};

Usage roomIn(const QuotaLedger::Chain& quotas);
// Returns the room that is left in all of the quotas.

}  // namespace dfs
