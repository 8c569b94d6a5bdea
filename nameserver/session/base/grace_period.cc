#include "nameserver/session/base/grace_period.h"

namespace dfs {

GracePeriod::GracePeriod(Clock& clock, Queries& queries, Fences& cluster, SessionTable& sessions)
    : clock_(clock),
      queries_(queries),
      cluster_(cluster),
      sessions_(sessions),
      startMs_(clock.bootMs()),
      holdersLogged_(queries.holdersComplete()) {
  sessions.observe(*this);
  for (auto& [id, session] : sessions.all()) awaited_.insert(id);
  cluster.pauseReclaim(true);
}

Task<void> GracePeriod::awaitStores() {
  co_await cluster_.witnessed();
  if (!queries_.unfencedSessions().empty()) co_await cluster_.settled(queries_.viewVersion());
  storesReported_ = true;
  endIfComplete();
}

Task<void> GracePeriod::awaitCacheExpiry(uint64_t expiryMs) {
  if (!holdersLogged_) co_return;
  co_await clock_.sleep(expiryMs - kj::min(expiryMs, startMs_));
  cachesExpired_ = true;
  endIfComplete();
}

void GracePeriod::reclaimed(SessionId id) {
  awaited_.erase(id);
  awaitedChanged_.wake();
  endIfComplete();
}

void GracePeriod::endIfComplete() {
  if (waitsForClients() || !storesReported_ || isOver()) return;
  auto tookMs = clock_.bootMs() - startMs_;
  KJ_LOG(INFO, "sessions and stores are accounted for: serving", tookMs, awaitedCount());
  cluster_.pauseReclaim(false);
  over_.open();
}

kj::Promise<void> GracePeriod::admit(CallOrigin caller) {
  auto& ownReclaim = *sessions_.current(caller).reclaimed;
  if (ownReclaim.isOpen()) return blockUntilOver();
  return ownReclaim.wait().then([this]() { return blockUntilOver(); });
}

kj::Promise<void> GracePeriod::blockUntilOver() {
  if (isOver()) return kj::READY_NOW;
  blockedRequests_ += 1;
  return over_.wait().attach(kj::defer([this]() { blockedRequests_ -= 1; }));
}

Task<void> GracePeriod::blockOn(SessionId id) {
  auto blocked = blockedOn_.insert(id);
  KJ_DEFER(blockedOn_.erase(blocked));
  co_await awaitedChanged_.next();
}

void GracePeriod::tick() {
  for (auto id : awaited_) {
    if ((blockedRequests_ > 0 && !holdersLogged_) || blockedOn_.contains(id)) evictIfOverdue(id);
  }
}

void GracePeriod::evictIfOverdue(SessionId id) {
  if (!awaits(id)) return;
  // A client that responds may still be reclaiming, but not for ever.
  bool tooSlow = clock_.bootMs() - startMs_ > 3 * kSessionPeriodMs;
  if (tooSlow || sessions_.isUnresponsive(*sessions_.find(id)))
    sessions_.evict(id, "it has not reclaimed its state; other clients are waiting");
}

}  // namespace dfs
