#include "nameserver/session/calls/client_recovery.h"

#include "nameserver/meta/applied_requests.h"

#include <algorithm>

namespace dfs {

ClientRecovery::ClientRecovery(Queries& queries, Replicator& replicator, SessionTable& sessions,
                               GracePeriod& grace, OrphanPins& pins, LeaseService& leases,
                               LockService& locks)
    : queries_(queries),
      replicator_(replicator),
      sessions_(sessions),
      grace_(grace),
      pins_(pins),
      leases_(leases),
      locks_(locks) {
  sessions.observe(*this);
}

Task<Errno> ClientRecovery::claim(CallOrigin caller, Rpc::ClaimParams::Reader params,
                                  Rpc::ClaimResults::Builder results) {
  if (params.getLeases().size() + params.getLocks().size() > kClaimsPerCallMax)
    co_return Errno::INVAL;
  co_await replicator_.confirm();
  auto& session = sessions_.current(caller);
  auto err = collect(caller, params);
  if (err == Errno::OK && params.getLast() && !session.reclaimed->isOpen()) err = finish(session);
  co_return err;
}

Errno ClientRecovery::collect(CallOrigin caller, Rpc::ClaimParams::Reader params) {
  auto& claims = unfinished_[caller.session];
  if (claims.attach != caller.attach) claims = {.attach = caller.attach};
  auto confinement = leases_.confinementOf(caller.session);
  auto locks = params.getLocks();
  if (claims.locks.size() + locks.size() > 2 * kLocksPerSessionMax) return Errno::INVAL;
  for (auto one : locks) {
    auto lock = fromWire(one);
    if (!lock.ok()) return Errno::INVAL;
    // It keeps what it has, also of a file that it could not lock any more.
    bool isAllowed = !confinement || confinement->lock(*lock) == Errno::OK ||
                     holdsLockOn(sessions_.current(caller), lock->ino);
    claims.hasForbiddenLock = claims.hasForbiddenLock || !isAllowed;
    claims.locks.push_back(*lock);
  }
  for (auto one : params.getLeases()) {
    InodeId ino(one.getIno());
    if (one.getPinned() && queries_.isOrphan(ino) && (!confinement || confinement->concerns(ino)))
      claims.pins.insert(ino);
    if (one.getLease() == schema::Lease::EXCLUSIVE &&
        leases_.reclaim(caller.session, one, confinement))
      claims.leases.insert(ino);
  }
  return Errno::OK;
}

bool ClientRecovery::holdsLockOn(const LiveSession& session, InodeId ino) {
  auto holds = [this, ino](SessionId id) { return locks_.table().holds(id, ino); };
  return holds(session.id) || std::ranges::any_of(session.predecessors, holds);
}

Errno ClientRecovery::finish(LiveSession& session) {
  auto claims = kj::mv(unfinished_.extract(session.id).mapped());
  auto predecessors = std::exchange(session.predecessors, {});
  bool areLive = std::ranges::all_of(predecessors, [this](SessionId id) {
    auto* predecessor = sessions_.find(id);
    return predecessor != nullptr && !predecessor->ending;
  });
  if (!areLive || claims.hasForbiddenLock ||
      !locks_.reclaim(session.id, claims.locks, predecessors)) {
    sessions_.endCacheRight(session);  // it begins only when the claims are accepted
    sessions_.evict(session.id, "it reclaims a lock that is no longer its own");
    return Errno::STALE;
  }
  leases_.finishReclaim(session.id, claims.leases);
  pins_.replace(session.id, kj::mv(claims.pins));
  session.reclaimed->open();
  grace_.reclaimed(session.id);
  return Errno::OK;
}

Task<Errno> ClientRecovery::lastUse(CallOrigin caller, Rpc::LastUseParams::Reader params,
                                    Rpc::LastUseResults::Builder results) {
  co_await grace_.admit(caller);
  co_await replicator_.confirm();
  sessions_.current(caller);  // This throws if the attach was replaced meanwhile.
  std::set<SessionId> predecessors;
  for (auto id : params.getSessions()) predecessors.insert(SessionId(id));

  InodeId ino(params.getIno());
  auto paths = queries_.paths(ino);
  if (paths.ok() && !paths->empty())
    results.setPath(kj::StringPtr(paths->front().c_str()).asBytes());
  auto writer = leases_.writers().lastExcept(ino, caller.session);
  if (writer)
    results.setWriter(predecessors.contains(writer) ? Rpc::Writer::CALLER : Rpc::Writer::OTHER);
  for (auto locked : params.getLocked()) {
    if (!hasLockPassed(caller.session, InodeId(locked), predecessors)) continue;
    results.setLockPassed(true);
    break;
  }
  co_return Errno::OK;
}

Task<Errno> ClientRecovery::appliedRequests(CallOrigin caller,
                                            Rpc::AppliedRequestsParams::Reader params,
                                            Rpc::AppliedRequestsResults::Builder results) {
  SessionId id(params.getSession());
  co_await grace_.admit(caller);
  if (auto* session = sessions_.find(id); session != nullptr && session->ending)
    co_await session->ended.wait();
  auto store = queries_.store();
  auto sequences = meta::appliedRequestsOf(store, id);
  if (!sequences) co_return Errno::NO_ENT;
  results.setSequences(kj::arrayPtr<const uint64_t>(sequences->data(), sequences->size()));
  co_return Errno::OK;
}

bool ClientRecovery::hasLockPassed(SessionId id, InodeId ino,
                                   const std::set<SessionId>& predecessors) {
  // A lock file that was removed may have a successor under its name.
  auto attr = queries_.getattr(ino);
  if (!attr.ok() || attr->nlink == 0) return true;
  for (auto sharer : locks_.lockers().sharers(ino)) {
    if (predecessors.contains(sharer)) return false;
  }
  return !predecessors.contains(locks_.lockers().lastExcept(ino, id));
}

}  // namespace dfs
