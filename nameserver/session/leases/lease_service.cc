#include "nameserver/session/leases/lease_service.h"

#include "common/cluster/versions.h"

namespace dfs {
namespace {

constexpr uint64_t kUnconfirmedReservationMs = 3 * kSessionPeriodMs;

}  // namespace

LeaseService::LeaseService(Env& env, Queries& queries, SessionTable& sessions, GracePeriod& grace,
                           Holders& holders, kj::TaskSet& tasks)
    : clock_(env.clock),
      queries_(queries),
      sessions_(sessions),
      grace_(grace),
      holders_(holders),
      tasks_(tasks),
      sequenceBase_(sessions.term() << 32),
      table_(env, *this, sequenceBase_ + 1),
      versions_(sessions.term()),
      durable_(queries, holders, table_, versions_) {
  sessions.observe(*this);
  holders.addSource(*this);
  for (auto& holder : holders.inherited()) {
    if (holder.lock) continue;
    table_.presume(holder.ino, holder.session);
  }
  inheritSuspensions();
}

std::optional<Confinement> LeaseService::confinementOf(SessionId id) {
  auto session = sessions_.find(id);
  if (session == nullptr || !session->restrictions) return std::nullopt;
  return Confinement(queries_, table_, id, *session->restrictions);
}

bool LeaseService::holds(const Holder& holder) {
  if (holder.lock) return false;
  return table_.holder(holder.ino) == holder.session ||
         table_.isReserved(holder.ino, holder.session);
}

void LeaseService::listHolders(std::vector<Holder>& all) {
  for (auto ino : table_.allHeld(InodeId(), table_.size()))
    all.push_back({ino, table_.holder(ino)});
}

void LeaseService::noteGranted(InodeId ino, SessionId id) {
  holders_.noteWriter({ino, id});
  versions_.granted(ino, id);
}

bool LeaseService::grantIsLogged(InodeId ino, SessionId id) const {
  return holders_.wouldLog({ino, id});
}

void LeaseService::noteCreated(InodeId ino, SessionId id) {
  holders_.noteWriter({ino, id});
  versions_.created(ino, id);
}

// --- suspended writes (G17) ---

void LeaseService::inheritSuspensions() {
  for (auto& one : queries_.suspensions()) {
    if (sessions_.find(one.session) != nullptr) table_.suspend(one.ino, one.session);
    if (!table_.isSuspended(one.ino, one.session))
      holders_.noteSuspension(one.ino, one.session, false);
  }
  logsSuspensions_ = queries_.store().isFinalized();
}

void LeaseService::logSuspensionsOnceSupported() {
  if (logsSuspensions_ || !queries_.store().isFinalized()) return;
  logsSuspensions_ = true;
  for (auto [ino, session] : table_.suspended()) holders_.noteSuspension(ino, session, true);
}

void LeaseService::suspensionChanged(InodeId ino, SessionId session, bool begins) {
  if (!begins) unconfirmed_.erase({session, ino});
  if (logsSuspensions_) holders_.noteSuspension(ino, session, begins);
}

void LeaseService::releasedLate(SessionId id, InodeId ino, bool isSuspended) {
  // The client gave the lease up before it reconnected, so it has not claimed it.
  if (!isSuspended) {
    if (unconfirmed_.contains({id, ino})) table_.endReservation(ino, id);
    return;
  }
  // Nothing proves that it had the lease, so a restricted session cannot reserve a file this way.
  if (table_.isSuspended(ino, id) || confinementOf(id) || !queries_.getattr(ino).ok()) return;
  table_.suspend(ino, id);
  if (table_.isReserved(ino, id)) unconfirmed_[{id, ino}] = clock_.bootMs();
}

void LeaseService::endUnconfirmedReservations() {
  for (auto next = unconfirmed_.begin(); next != unconfirmed_.end();) {
    auto [reservation, sinceMs] = *next++;
    auto [id, ino] = reservation;
    auto* session = sessions_.find(id);
    if (session != nullptr && session->heardMs < sinceMs + kUnconfirmedReservationMs) continue;
    unconfirmed_.erase(reservation);
    table_.endReservation(ino, id);
  }
}

// --- messages from holders ---

void LeaseService::replying(CallOrigin caller, InodeId ino, uint64_t sequence) {
  if (sequence == 0) return;
  // By then the reply is in the connection, and a recall follows it.
  tasks_.add(kj::evalLast([this, caller, ino, sequence]() {
    auto* same = sessions_.find(caller.session);
    if (same != nullptr && same->attach == caller.attach)
      table_.acknowledged(ino, caller.session, sequence);
  }));
}

Errno LeaseService::release(CallOrigin caller, Rpc::ReleaseParams::Reader params,
                            Rpc::ReleaseResults::Builder results) {
  // `pinned` is ignored: OrphanReaper asks before it frees anything (G4).
  for (auto one : params.getLeases()) {
    InodeId ino(one.getIno());
    if (table_.holder(ino)) {
      table_.released(ino, caller.session, one.getSequence(), one.getSuspended());
    } else {
      releasedLate(caller.session, ino, one.getSuspended());
    }
  }
  return Errno::OK;
}

Errno LeaseService::releasing(CallOrigin caller, Rpc::ReleasingParams::Reader params,
                              Rpc::ReleasingResults::Builder results) {
  constexpr size_t kWaitsForMax = 200;
  std::string waitsFor = params.getWaitsFor().cStr();
  if (waitsFor.size() > kWaitsForMax) waitsFor.resize(kWaitsForMax);
  InodeId ino(params.getIno());
  table_.sign(ino, caller.session, params.getSequence(), kj::mv(waitsFor),
              ChainId(params.getWaitsForChain()));
  results.setMaySuspend(table_.maySuspend(ino, caller.session));
  // This is logged before the reply, because the release may never reach this leader.
  if (results.getMaySuspend()) table_.suspend(ino, caller.session);
  return Errno::OK;
}

bool LeaseService::reclaim(SessionId id, Rpc::Claim::Reader claim,
                           std::optional<Confinement>& confinement) {
  InodeId ino(claim.getIno());
  bool first = grace_.awaits(id);
  auto attr = queries_.getattr(ino);
  bool isLeasable =
      attr.ok() && (attr->kind == schema::Kind::FILE || attr->kind == schema::Kind::DIRECTORY);
  // A restricted session's inodes never exist before the log lists their holder (A22).
  bool isNew = claim.getIsNew() && (!confinement || confinement->isUnusedNumber(ino));
  bool isPlausible =
      (isNew || isLeasable) && (!confinement || confinement->mayClaim(claim, sequenceBase_));
  // If the log lists the possible holders, only an inode that it does not know yet can be taken.
  bool mayTake = holders_.active() ? first && isNew : !grace_.isOver();
  if (!isPlausible || !table_.claim(ino, id, claim.getSequence(), mayTake)) {
    if (!isNew) sendRecall(id, ino, claim.getSequence());
    return false;
  }
  // It may cover uncommitted writes, which the trash wants if the file is removed (P1).
  if (first) noteCreated(ino, id);
  return true;
}

void LeaseService::finishReclaim(SessionId id, const std::set<InodeId>& reclaimed) {
  for (auto ino : table_.heldBy(id)) {
    if (!reclaimed.contains(ino))
      table_.released(ino, id, table_.sequence(ino), table_.isSuspended(ino, id));
  }
  for (auto [ino, session] : table_.suspended()) {
    if (session == id && table_.isReserved(ino, id)) unconfirmed_[{id, ino}] = clock_.bootMs();
  }
  table_.attachedAgain(id);
}

// --- recalls ---

Task<void> LeaseService::recall(InodeId ino) {
  auto hold = co_await table_.use(ino, SessionId());
}

kj::Promise<void> LeaseService::recall(const std::vector<InodeId>& inos) {
  auto recalls = kj::heapArrayBuilder<kj::Promise<void>>(inos.size());
  for (auto ino : inos) recalls.add(recall(ino));
  return kj::joinPromises(recalls.finish());
}

void LeaseService::askBack(InodeId ino) {
  constexpr size_t kAskedBackMax = 256;
  constexpr uint64_t kHeardWithinMs = 3'000;
  auto* holder = sessions_.find(table_.holder(ino));
  if (holder == nullptr || clock_.bootMs() - holder->heardMs >= kHeardWithinMs) return;
  if (askedBack_.size() < kAskedBackMax && askedBack_.insert(ino).second)
    tasks_.add(recallBriefly(ino));
}

Task<void> LeaseService::recallBriefly(InodeId ino) {
  constexpr uint64_t kPatienceMs = 2'000;
  KJ_DEFER(askedBack_.erase(ino));
  kj::Promise<void> recalled = recall(ino);
  co_await recalled.exclusiveJoin(clock_.sleep(kPatienceMs));
}

kj::Promise<bool> LeaseService::holderAnswers(InodeId ino, SessionId asking) {
  constexpr uint64_t kPatienceMs = 2'000;
  if (!table_.heldByOther(ino, asking)) return true;
  auto* holder = sessions_.find(table_.holder(ino));
  if (holder == nullptr || holder->ending) return true;
  auto* callback = sessions_.callbackOf(holder->id);
  if (callback == nullptr || sessions_.isUnresponsive(*holder)) return false;
  auto hint = callback->viewChangedRequest();  // every release answers it at once
  hint.setVersion(queries_.viewVersion());
  auto late = clock_.sleep(kPatienceMs);
  return hint.send()
      .then([](auto&&) { return true; },
            [](kj::Exception&& e) { return e.getType() != kj::Exception::Type::DISCONNECTED; })
      .exclusiveJoin(late.then([]() { return false; }));
}

void LeaseService::sendRecall(SessionId session, InodeId ino, uint64_t sequence) {
  auto callback = sessions_.callbackOf(session);
  if (callback == nullptr) return;
  recallsSent_ += 1;
  auto request = callback->recallRequest();
  request.setIno(ino.value);
  request.setSequence(sequence);
  tasks_.add(request.send().ignoreResult().then(
      [this, session, ino, sequence]() { table_.recallAnswered(ino, session, sequence); },
      [session, ino](kj::Exception&& e) {
        // The session times out, or gets the recall again when it reattaches.
        KJ_LOG(INFO, "a recall was not answered", session, ino, e.getDescription());
      }));
}

void LeaseService::recallLeasesOutsideSubtrees() {
  for (auto& [id, session] : sessions_.all()) {
    if (auto confinement = confinementOf(id)) {
      for (auto ino : confinement->leasesOutside()) startRecall(ino);
    }
  }
}

// --- eviction ---

void LeaseService::tick() {
  durable_.tick();
  logSuspensionsOnceSupported();
  if (grace_.awaitedCount() != 0) {
    for (auto& pending : table_.recalls()) grace_.evictIfOverdue(pending.holder);
    for (auto id : table_.blockingReservers()) grace_.evictIfOverdue(id);
  }
  if (!grace_.isOver()) return;
  table_.tick();
  endUnconfirmedReservations();
  evictBlockingHolders();
  if (std::exchange(directoryMoved_, false)) recallLeasesOutsideSubtrees();
}

void LeaseService::evictBlockingHolders() {
  for (auto& pending : table_.recalls()) {
    sessions_.evictIfUnresponsive(pending.holder, "unresponsive; other clients need its leases");
    if (pending.sent && sessions_.callbackOf(pending.holder) != nullptr &&
        sessions_.timedOut(pending.lastSignMs))
      sessions_.evict(pending.holder, "it ignores a lease recall; other clients are waiting");
  }
  for (auto id : table_.blockingReservers())
    sessions_.evictIfUnresponsive(id, "unresponsive; other clients need its suspended files");
}

void LeaseService::sessionFenced(SessionId id, bool clean) {
  for (auto ino : table_.heldBy(id)) {
    // It may have written in place without committing.
    if (!clean && versions_.wasGrantedTo(ino, id)) writers_.note(ino, id);
  }
  table_.endSession(id);
  holders_.removeWritersOf(id);
}

}  // namespace dfs
