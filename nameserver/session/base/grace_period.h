#pragma once
// The time after an election in which requests wait while clients reclaim their leases and locks
// (S5).
//
// The grace period is over when the stores have reported (N6) and have fenced the sessions that
// earlier leaders evicted (C3), and every session has reclaimed or is gone. If the log lists the
// possible holders (S9), it suffices that the caches of the missing sessions have expired (S10).
// Those sessions stay awaited.
//
// Thread: the loop's. Owner: Sessions, for one term. This object outlives its promises. Times are
// bootMs.

#include "common/async/waiting.h"
#include "nameserver/session/base/session_table.h"

namespace dfs {

class GracePeriod final : private SessionObserver {
 public:
  GracePeriod(Clock& clock, Queries& queries, Fences& cluster, SessionTable& sessions);
  KJ_DISALLOW_COPY(GracePeriod);

  // The owner runs each of these once.
  Task<void> awaitStores();
  Task<void> awaitCacheExpiry(uint64_t expiryMs);
  // `expiryMs` is the time when everything expires that earlier leaders let clients cache.

  uint64_t startMs() const { return startMs_; }
  bool isOver() const { return over_.isOpen(); }
  bool waitsForClients() const { return !awaited_.empty() && !cachesExpired_; }
  kj::Promise<void> whenOver() { return over_.wait(); }
  // Unlike admit(), waiting here causes no eviction.

  kj::Promise<void> admit(CallOrigin caller);
  // Admits a request. Resolves when the caller has reclaimed and the grace period is over.

  // --- sessions that have not reclaimed in this term
  size_t awaitedCount() const { return awaited_.size(); }
  bool awaits(SessionId id) const { return awaited_.contains(id); }
  void reclaimed(SessionId id);
  Task<void> blockOn(SessionId id);
  // Marks the session as blocking a request. Resolves when any awaited session has reclaimed or is
  // gone.

  void evictIfOverdue(SessionId id);
  // Call this if a request needs something that the session may hold.

  void tick();  // Calls evictIfOverdue() for the sessions that admit() and blockOn() wait for.

 private:
  void sessionFenced(SessionId id, bool) override { reclaimed(id); }
  kj::Promise<void> blockUntilOver();
  void endIfComplete();

  Clock& clock_;
  Queries& queries_;
  Fences& cluster_;
  SessionTable& sessions_;
  const uint64_t startMs_;
  const bool holdersLogged_;
  bool storesReported_ = false;
  bool cachesExpired_ = false;
  std::set<SessionId> awaited_;
  Signal awaitedChanged_;
  size_t blockedRequests_ = 0;
  std::multiset<SessionId> blockedOn_;
  Gate over_;
};

}  // namespace dfs
