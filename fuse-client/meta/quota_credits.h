#pragma once
// The room that this mount has reserved under quotas, so that writes and predicted creates are
// refused before they are acknowledged, and mostly without an RPC (Q4).
//
// Thread: the loop's. Owner: Client. A QuotaCharge may outlive it.
// Invariant: what it reports as held under a quota is its unused credit and all charges that exist.

#include "common/base/usage.h"
#include "fuse-client/remote/session.h"

#include <map>

namespace dfs {

struct QuotaAccount : kj::Refcounted {
  explicit QuotaAccount(InodeId directory) : quota(directory) {}

  const InodeId quota;
  Usage credit, charged;
  uint64_t bytesUsedMs = 0, inodesUsedMs = 0;  // bootMs; 0: never
  bool starved = false;                        // the last report got less than it wanted
  bool tight = false;                          // as its reply said
  uint32_t waiters = 0;
  FifoLock reporting;
  Signal low;
};

class QuotaCharge {
  // Growth that the name server has not heard of. Destroy it once that is committed, or given up.
 public:
  QuotaCharge() = default;
  QuotaCharge(QuotaAccount& account, Usage amount);  // takes it from the credit
  QuotaCharge(QuotaCharge&&) noexcept = default;
  QuotaCharge& operator=(QuotaCharge&& other) noexcept;
  ~QuotaCharge() noexcept;

  bool isEmpty() const { return account_.get() == nullptr; }
  bool absorb(QuotaCharge& other);  // false: it is under another quota

 private:
  kj::Own<QuotaAccount> account_;
  Usage amount_;
};

class QuotaCredits {
 public:
  class Listener {
   public:
    virtual kj::Promise<void> commitCharged(InodeId quota) = 0;
    // Begins to commit all that is charged there. Resolves when queued removals have been sent.
  };

  QuotaCredits(Session& session, kj::TaskSet& tasks) : session_(session), tasks_(tasks) {}
  KJ_DISALLOW_COPY(QuotaCredits);
  void setListener(Listener& listener) { listener_ = listener; }  // before the first charge

  // `quota` is the nearest one, as a lease names it; under 0 everything is free.
  kj::Maybe<QuotaCharge> tryCharge(InodeId quota, Usage amount);
  // Null: there is not enough credit, and more is fetched.
  Task<Outcome<QuotaCharge>> chargeBytes(InodeId quota, kj::Function<uint64_t()> needed);
  // Near a limit it waits until other clients have returned what they do not need. It calls
  // `needed` again then: other writes may have allocated a part meanwhile. QUOTA.
  Task<Outcome<QuotaCharge>> chargeOrOverdraw(InodeId quota, kj::Function<uint64_t()> needed);
  // For what is acknowledged already (Q5). QUOTA: the allowance for that is used up too, until the
  // name server grants credit there again.
  uint64_t uncommittedBytes(InodeId quota) const;
  bool returnCredit();  // begins to. True: nothing is reserved any more
  void dropCredit();  // the name server may not know of it any more

 private:
  Listener& listener() { return KJ_ASSERT_NONNULL(listener_); }
  QuotaAccount& accountOf(InodeId quota);
  kj::Maybe<QuotaCharge> tryOverdraw(InodeId quota, uint64_t bytes);
  Usage targetOf(const QuotaAccount& account);
  Task<Outcome<uint32_t>> report(QuotaAccount& account, uint64_t neededBytes);
  // Returns Session.reserve's patienceMs. REQUIRES: the account's lock.
  Task<void> keepReporting(kj::Own<QuotaAccount> account);
  kj::Promise<void> after(uint64_t ms);

  Session& session_;
  kj::Maybe<Listener&> listener_;
  kj::TaskSet& tasks_;
  std::map<InodeId, kj::Own<QuotaAccount>> accounts_;
  std::map<InodeId, uint64_t> overdrawnBytes_;  // outlives idle accounts
};

}  // namespace dfs
