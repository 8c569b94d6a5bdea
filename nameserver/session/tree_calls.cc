// Where Sessions meets quotas and snapshots. The work is QuotaService's and SnapshotService's.

#include "common/async/retry.h"
#include "nameserver/session/session_server.h"

namespace dfs {
namespace {

constexpr uint64_t kChoreIdleMs = 500;
constexpr uint64_t kRecoveryGraceMs = 30'000;

}  // namespace

std::set<InodeId> Sessions::allPinned() {
  std::set<InodeId> all;
  for (auto& [id, live] : live_) all.insert(live->pins.begin(), live->pins.end());
  return all;
}

bool Sessions::recoversUnreserved(const Live& live) {
  return !live.reservesQuota && live.recoveringMs != 0 &&
         now() < live.recoveringMs + kRecoveryGraceMs;
}

bool Sessions::lacksReservations(const Live& live, InodeId file) {
  return !live.reservesQuota && !recoversUnreserved(live) &&
         admission_.needsReservations(file, live.restrictions.has_value());
}

bool Sessions::mayOffer(CallOrigin caller, const InodeAttr& attr) {
  if (barrier_.blocks(attr.ino)) return false;
  auto live = find(caller.session);
  if (live != nullptr && live->reservesQuota) return true;
  return attr.kind == schema::Kind::FILE
             ? !admission_.needsReservations(attr.ino, live != nullptr && live->restrictions)
             : !admission_.quotaOf(attr.ino);
}

void Sessions::notePublished(SessionId session, schema::Publish::Reader publish) {
  InodeId ino(publish.getIno());
  auto live = find(session);
  if (live == nullptr) return;
  if (publish.getPins() && queries_.isOrphan(ino)) live->pins.insert(ino);
  if (lacksReservations(*live, ino)) tasks_.add(settleOne(ino));  // Q5
}

Task<void> Sessions::repeatChore(kj::Function<kj::Promise<bool>()> step) {
  co_await serving_.wait();
  for (;;) {
    auto beganMs = now();
    auto tried = co_await attempt(step());
    KJ_IF_MAYBE(e, tried.failure) {
      if (!mayRetry(*e)) kj::throwFatalException(kj::mv(*e));
    }
    // Clients get at least half of the time.
    auto pauseMs = tried.value.orDefault(false) ? now() - beganMs : kChoreIdleMs;
    co_await env_.clock.timer().afterDelay(kj::min(pauseMs, kChoreIdleMs) * kj::MILLISECONDS);
  }
}

}  // namespace dfs
