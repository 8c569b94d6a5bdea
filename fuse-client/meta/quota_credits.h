#pragma once
// Tracks the credit that this mount has reserved under quotas, so that writes and predicted creates
// can be refused before they are acknowledged, and mostly without an RPC (Q4).
//
// Thread: the loop's. Owner: Client. A QuotaCharge may outlive it.
// Invariant: the amount that it reports as held under a quota is its unused credit plus all
// existing charges.

#include "common/base/usage.h"
#include "fuse-client/remote/session.h"

#include <map>

namespace dfs {

struct QuotaAccount : kj::Refcounted {
  explicit QuotaAccount(InodeId directory) : quota(directory) {}

  const InodeId quota;
  Usage credit, charged;
  uint64_t bytesUsedMs = 0, inodesUsedMs = 0;  // The last use in bootMs, or 0 if there was none.
  bool starved = false;                        // The last report was granted less than it wanted.
  bool tight = false;
  // The last reply asked this mount to commit its writes and return the remaining credit.

  uint32_t waiters = 0;
  FifoLock reporting;
  Signal low;
};

class QuotaCharge {
  // Growth that the name server has not been told of yet. Destroy the charge once that growth is
  // committed or abandoned.
 public:
  QuotaCharge() = default;
  QuotaCharge(QuotaAccount& account, Usage amount);  // Takes the amount from the account's credit.
  QuotaCharge(QuotaCharge&&) noexcept = default;
  QuotaCharge& operator=(QuotaCharge&& other) noexcept;
  ~QuotaCharge() noexcept;

  bool isEmpty() const { return account_.get() == nullptr; }
  bool absorb(QuotaCharge& other);  // Returns false if `other` is under another quota.

 private:
  kj::Own<QuotaAccount> account_;
  Usage amount_;
};

class QuotaCredits {
 public:
  class Listener {
   public:
    virtual kj::Promise<void> commitCharged(InodeId quota) = 0;
    // Begins to commit all growth that is charged under the quota. Resolves when queued removals
    // have been sent.
  };

  QuotaCredits(Session& session, kj::TaskSet& tasks) : session_(session), tasks_(tasks) {}
  KJ_DISALLOW_COPY(QuotaCredits);
  void setListener(Listener& listener) { listener_ = listener; }
  // Call this before the first charge.

  // `quota` is the nearest directory with a quota, as a lease names it. If it is 0, nothing is
  // charged.
  kj::Maybe<QuotaCharge> tryCharge(InodeId quota, Usage amount);
  // Returns null if there is not enough credit, and starts to fetch more.
  Task<Outcome<QuotaCharge>> chargeBytes(InodeId quota, kj::Function<uint64_t()> needed);
  // Near a limit this waits until other clients have returned the credit that they do not need. It
  // then calls `needed` again, because other writes may have allocated a part meanwhile. Fails with
  // QUOTA if there is no room.
  Task<Outcome<QuotaCharge>> chargeOrOverdraw(InodeId quota, kj::Function<uint64_t()> needed);
  // Charges for data that was already acknowledged, and may exceed the quota by an allowance (Q5).
  // Fails with QUOTA if that allowance is used up too, until the name server grants credit under
  // this quota again.
  uint64_t uncommittedBytes(InodeId quota) const;
  bool returnCredit();  // Begins to return all credit. Returns true if nothing is reserved.
  void dropCredit();    // Forgets all credit, because the name server may have forgotten it.

 private:
  Listener& listener() { return KJ_ASSERT_NONNULL(listener_); }
  QuotaAccount& accountOf(InodeId quota);
  kj::Maybe<QuotaCharge> tryOverdraw(InodeId quota, uint64_t bytes);
  Usage targetOf(const QuotaAccount& account);
  Task<Outcome<uint32_t>> report(QuotaAccount& account, uint64_t neededBytes);
  // Returns the timeout `patienceMs` from Session.reserve. REQUIRES: `account.reporting` is held.
  Task<void> keepReporting(kj::Own<QuotaAccount> account);
  kj::Promise<void> after(uint64_t ms);

  Session& session_;
  kj::Maybe<Listener&> listener_;
  kj::TaskSet& tasks_;
  std::map<InodeId, kj::Own<QuotaAccount>> accounts_;
  std::map<InodeId, uint64_t> overdrawnBytes_;
  // Outlives the accounts, which are removed when idle.
};

}  // namespace dfs
