#include "nameserver/session/sessions.h"

#include "common/async/retry.h"
#include "nameserver/cluster/standstill.h"
#include "nameserver/meta/access.h"
#include "nameserver/session/session_server.h"

namespace dfs {
namespace {

constexpr uint64_t kTickMs = 250;
constexpr uint64_t kViewToldMs = 50;

kj::Exception gone(kj::StringPtr why) {
  return KJ_EXCEPTION(DISCONNECTED, why);
}

}  // namespace

Task<void> afterHoldersCommitted(kj::Promise<void> work, Holders& holders, SessionId session) {
  co_await kj::mv(work);
  if (holders.pending(session)) co_await holders.committed(session);
}

Sessions::Sessions(Env& env, Queries& queries, Replicator& replicator, Cluster& cluster,
                   uint64_t predecessorMs, FormatUpgrade upgrade)
    : env_(env),
      queries_(queries),
      replicator_(replicator),
      cluster_(cluster),
      term_(firstAfter(queries.moment().leap, kTermBits) + replicator.term()),
      startMs_(env.clock.bootMs()),
      link_(kj::refcounted<Link>(*this)),
      stamper_(env.clock),
      leases_(env, *this, (term_ << 32) + 1),
      holders_(env, queries, replicator, stamper_,
               [this](const Holder& holder) { return holds(holder); }),
      watches_(env, [this](SessionId id, uint64_t count,
                           const std::vector<InodeId>& inos) { return sendDrop(id, count, inos); }),
      versions_(term_),
      expiry_(env, queries, replicator, cluster, [this]() { return bytesOfRemoved(); }),
      barrier_(env, queries, replicator, stamper_, leases_, tasks_),
      ledger_(env.clock, queries, [this]() { return allPinned(); }),
      admission_(env, queries, barrier_, ledger_),
      treeRequests_(queries, replicator, kj::mv(upgrade)),
      quotas_(env, queries, stamper_, barrier_, ledger_, admission_, treeRequests_),
      snapshots_(env, queries, cluster, stamper_, barrier_, treeRequests_),
      tails_(env, queries, replicator, cluster, leases_,
             [this](SessionId id) { return find(id) == nullptr ? 0 : now() - find(id)->heardMs; }),
      attaches_(term_ << 32),
      failed_(nullptr),
      tasks_(*this) {
  auto pair = kj::newPromiseAndFulfiller<void>();
  failFulfiller_ = kj::mv(pair.fulfiller);
  failed_ = pair.promise.fork();
  for (auto& info : queries_.sessions()) {
    live_[info.id] = kj::heap<Live>(info.id, info.host, info.what, startMs_);
    bind(*live_[info.id], info.machine);
    unclaimed_.insert(info.id);
  }
  if (holders_.active()) {
    presumeHolders();
    auto overMs = (predecessorMs == 0 ? startMs_ : predecessorMs) + kMemoryPeriodMs;
    auto over = env.clock.timer().afterDelay((overMs - kj::min(overMs, startMs_)) * kj::MILLISECONDS);
    tasks_.add(over.then([this]() {
      servesUnclaimed_ = true;
      maybeServe();
    }));
  }
  cluster_.pauseReclaim(true);
  tasks_.add(holders_.run());
  tasks_.add(hearWitnesses());
  tasks_.add(tickForever());
  tasks_.add(tellView());
  tasks_.add(repeatChore([this]() { return snapshotFence_.advance(); }));
  tasks_.add(repeatChore([this]() { return tails_.scanSome(); }));
  tasks_.add(repeatChore([this]() { return tails_.trimSome(); }));
  tasks_.add(reapForever());
  tasks_.add(serving_.wait().then([this]() -> kj::Promise<void> { return expiry_.run(); }));
  tasks_.add(repeatChore([this]() { return quotas_.countSome(); }));
  tasks_.add(repeatChore([this]() { return snapshots_.measureSome(); }));
  tasks_.add(repeatChore([this]() { return snapshots_.takeScheduled(); }));
  tasks_.add(repeatChore([this]() { return snapshots_.collectSome(); }));
  tasks_.add(repeatChore([this]() { return snapshots_.expirePins(); }));
}

Sessions::~Sessions() noexcept(false) {
  link_->sessions = nullptr;
  for (auto& [id, live] : live_) live->canceler->cancel(gone("the name server stops"));
  calls_.cancel(gone("the name server stops"));
}

void Sessions::taskFailed(kj::Exception&& exception) {
  // What lost the leadership with its replicator is over anyway; the rest must not be passed over.
  if (exception.getType() == kj::Exception::Type::DISCONNECTED) return;
  KJ_LOG(ERROR, "the session layer failed", exception);
  failFulfiller_->reject(kj::mv(exception));
}

// --- finding the caller ---

Sessions::Live* Sessions::find(SessionId id) {
  auto found = live_.find(id);
  return found == live_.end() ? nullptr : found->second.get();
}

Sessions::Live& Sessions::current(CallOrigin caller) {
  auto live = find(caller.session);
  if (live == nullptr || live->ending || live->attach != caller.attach) {
    kj::throwFatalException(gone("the session goes on elsewhere, or has ended"));
  }
  return *live;
}

bool Sessions::silent(const Live& live) {
  if (now() < deafUntilMs_) return false;
  bool searches = !live.followsLeader && live.attach == 0;
  return now() - live.heardMs > (searches ? 2 : 1) * kSessionPeriodMs;
}

void Sessions::detach(Live& live, kj::StringPtr why) {
  live.callback = nullptr;
  live.connection = 0;
  leases_.detached(live.id);
  live.canceler->cancel(gone(why));
}

void Sessions::connectionGone(uint64_t connection) {
  for (auto& [id, live] : live_) {
    if (live->connection == connection) detach(*live, "the connection has gone");
  }
}

// --- the first phase ---

void Sessions::claimedOrEnded(SessionId id) {
  unclaimed_.erase(id);
  if (auto live = find(id)) live->mayHaveLocked.clear();
  claimsChanged_.wake();
  maybeServe();
}

void Sessions::presumeHolders() {
  for (auto& holder : queries_.holders()) {
    auto live = find(holder.session);
    if (live == nullptr) continue;
    if (!holder.lock) {
      leases_.presume(holder.ino, holder.session);
    } else if (holder.ino) {
      live->mayHaveLocked.insert(holder.ino);
    } else {
      live->followsLeader = false;
    }
  }
}

bool Sessions::holds(const Holder& holder) {
  if (!holder.lock) return leases_.holder(holder.ino) == holder.session;
  auto live = find(holder.session);
  if (live == nullptr) return false;
  if (!holder.ino) return !live->followsLeader;
  return live->mayHaveLocked.contains(holder.ino) || delegates_.of(holder.ino) == holder.session ||
         locks_.holds(holder.session, holder.ino);
}

void Sessions::activateHolders() {
  std::vector<Holder> all;
  for (auto ino : leases_.allHeld(InodeId(), leases_.size())) all.push_back({ino, leases_.holder(ino)});
  for (auto& lock : locks_.list(InodeId(), SIZE_MAX)) {
    if (!lock.waiting) all.push_back({lock.lock.ino, lock.session, true});
  }
  for (auto ino : delegates_.files()) all.push_back({ino, delegates_.of(ino), true});
  for (auto& [id, live] : live_) {
    if (!live->followsLeader) all.push_back({InodeId(), id, true});
  }
  holders_.activate(all);
}

Task<void> Sessions::hearWitnesses() {
  co_await cluster_.witnessed();
  if (!queries_.unfencedSessions().empty()) {
    // An earlier leader ended sessions that may still write somewhere.
    co_await cluster_.settled(queries_.viewVersion());
  }
  witnessed_ = true;
  maybeServe();
}

void Sessions::maybeServe() {
  if ((!unclaimed_.empty() && !servesUnclaimed_) || !witnessed_ || serving()) return;
  auto tookMs = now() - startMs_;
  KJ_LOG(INFO, "sessions and stores are accounted for: serving", tookMs, unclaimed_.size());
  cluster_.pauseReclaim(false);
  serving_.open();
}

kj::Promise<void> Sessions::servingGate() {
  if (serving()) return kj::READY_NOW;
  gateWaiters_ += 1;
  return serving_.wait().attach(kj::defer([this]() { gateWaiters_ -= 1; }));
}

kj::Promise<void> Sessions::admitted(CallOrigin caller) {
  // Their own claims come first: the first phase cannot end before them.
  auto& live = current(caller);
  if (live.claimed->isOpen()) return servingGate();
  return live.claimed->wait().then([this]() { return servingGate(); });
}

// --- the end of sessions ---

void Sessions::beginEnd(SessionId id, bool clean, kj::StringPtr why) {
  auto live = find(id);
  if (live == nullptr || live->ending) return;
  live->ending = true;
  counters_.ended += 1;
  if (!clean) {
    KJ_LOG(WARNING, "a session is ended", id, live->host.c_str(), live->what.c_str(), why);
  }
  tasks_.add(endOne(id, clean));
}

Task<void> Sessions::endOne(SessionId id, bool clean) {
  // Its calls go first, in a turn of the loop of their own: one of them may have asked for this.
  co_await kj::evalLater([]() {});
  auto& live = KJ_ASSERT_NONNULL(find(id), "a session went away before its end", id);
  detach(live, "the session is being ended");
  Backoff backoff(env_, 20, 1000);
  for (;;) {
    auto command = stamper_.own();
    auto end = command->getRoot<schema::Command>().getDo().initEndSession();
    end.setId(id.value);
    end.setClean(clean);
    kj::Maybe<kj::Exception> failure;
    auto proposed = replicator_.propose(kj::mv(command))
                        .then([](OutcomeMessage&& outcome) {
                          auto err = outcome->getRoot<schema::Outcome>().getErr();
                          // STALE: it has ended before.
                          KJ_REQUIRE(err == Errno::OK || err == Errno::STALE,
                                     "cannot end a session", nameOf(err));
                        })
                        .catch_([&failure](kj::Exception&& e) { failure = kj::mv(e); });
    co_await kj::mv(proposed);
    bool overloaded = false;
    KJ_IF_MAYBE(e, failure) {
      overloaded = e->getType() == kj::Exception::Type::OVERLOADED;
      if (!overloaded) kj::throwFatalException(kj::mv(*e));
    }
    if (!overloaded) break;
    co_await backoff.wait();
  }
  cluster_.viewMayHaveChanged();
  live.endedVersion = queries_.viewVersion();
  live.ended->open();
  watches_.ended(id, clean);
  co_await cluster_.settled(live.endedVersion);
  for (auto ino : leases_.heldBy(id)) {
    // It may have written in place without publishing.
    if (!clean && versions_.wasGrantedTo(ino, id)) writers_.note(ino, id);
  }
  if (!clean && leases_.heldCount(id) != 0) tails_.rescan();  // for its uncommitted appends
  leases_.endSession(id);
  ledger_.endSession(id);
  locks_.endSession(id);
  for (auto ino : delegates_.files(id)) delegates_.remove(ino);
  tellLocks();
  silentCallbacks_.erase(id);
  live_.erase(id);
  claimedOrEnded(id);
}

Task<void> Sessions::end(CallOrigin caller,
                         Ctx<schema::Session::EndParams, schema::Session::EndResults> context) {
  // Runs outside the session's own calls, which its end cancels.
  auto live = find(caller.session);
  if (live != nullptr && !live->ending && live->attach != caller.attach) {
    kj::throwFatalException(gone("the session goes on elsewhere"));
  }
  if (live != nullptr) {
    beginEnd(caller.session, true, "a clean end");
    co_await live->ended->wait();
  }
  context.getResults().setErr(Errno::OK);
}

Task<void> Sessions::died(RpcCaller caller, DiedContext context) {
  SessionId id(context.getParams().getSession());
  auto results = context.getResults();
  if (!replicator_.leading()) {
    results.setErr(Errno::NOT_LEADER);
    co_return;
  }
  auto live = find(id);
  if (live == nullptr || !belongsTo(*live, caller)) {
    results.setErr(Errno::STALE);
    co_return;
  }
  watches_.died(id);
  beginEnd(id, false, "its process has died");
  co_await live->ended->wait();
}

void Sessions::endRevoked() {
  for (auto& [id, live] : live_) {
    auto machine = queries_.access().machine(live->machine);
    if (machine && machine->revoked) beginEnd(id, false, "its machine is revoked");
  }
}

// --- time ---

Task<void> Sessions::tickForever() {
  for (;;) {
    auto before = now();
    co_await env_.clock.timer().afterDelay(kTickMs * kj::MILLISECONDS);
    // After a standstill timers come before all that was sent meanwhile.
    if (now() > before + kTickMs + kStandstillMs) deafUntilMs_ = now() + kHearAgainMs;
    tick();
  }
}

void Sessions::tick() {
  endUnclaimed();
  if (serving()) {
    if (!holders_.active() && replicator_.status().members > 1) activateHolders();
    leases_.tick();
    ledger_.tick();
    endSilentHolders();
    if (std::exchange(directoryMoved_, false)) recallLeasesOutside();
    locks_.tick(now());
    delegates_.tick(now());
    pollers_.tick(now());
    tellLocks();
    endSilentLockers();
  }
  watches_.tick();
  for (auto& [id, live] : live_) {
    if (now() - live->heardMs > kSessionIdleEndMs) beginEnd(id, false, "unreachable for an hour");
    if (live->isCommand && live->callback == nullptr && silent(*live)) beginEnd(id, false, "its command has gone");
  }
}

void Sessions::endUnclaimed() {
  if (unclaimed_.empty()) return;
  std::set<SessionId> awaited;
  for (auto& recall : leases_.recalls()) awaited.insert(recall.holder);
  for (auto id : std::set<SessionId>(unclaimed_)) {
    auto& live = KJ_ASSERT_NONNULL(find(id), "a session that is to claim is not there", id);
    bool waitedFor = (gateWaiters_ > 0 && !holders_.active()) || live.lockWaiters > 0 || awaited.contains(id);
    if (!waitedFor) continue;
    // One that is heard may still be at its claims; not for ever.
    bool over = now() - startMs_ > 3 * kSessionPeriodMs && !live.claimed->isOpen();
    if (silent(live) || over) beginEnd(id, false, "others wait and it has not claimed");
  }
}

void Sessions::endSilentHolders() {
  for (auto& recall : leases_.recalls()) {
    auto live = find(recall.holder);
    if (live == nullptr || live->ending) continue;
    bool mute = now() >= deafUntilMs_ && recall.sent && live->callback != nullptr &&
                now() - recall.lastSignMs > kSessionPeriodMs;
    if (silent(*live)) beginEnd(live->id, false, "silent, and others wait for what it holds");
    if (mute) beginEnd(live->id, false, "it does not answer a recall, and others wait");
  }
}

// --- calls to the client ---

void Sessions::sendRecall(SessionId session, InodeId ino, uint64_t sequence) {
  auto live = find(session);
  if (live == nullptr) return;
  KJ_IF_MAYBE(callback, live->callback) {
    counters_.recallsSent += 1;
    auto request = callback->recallRequest();
    request.setIno(ino.value);
    request.setSequence(sequence);
    auto answered = request.send().ignoreResult().then(
        [this, session, ino, sequence]() { leases_.recallAnswered(ino, session, sequence); },
        [session, ino](kj::Exception&& e) {
          // Its session is judged by silence, and told again when it has attached anew.
          KJ_LOG(INFO, "a recall was not answered", session, ino, e.getDescription());
        });
    tasks_.add(kj::mv(answered));
  }
}

kj::Promise<void> Sessions::sendDrop(SessionId session, uint64_t count,
                                     const std::vector<InodeId>& inos) {
  auto live = find(session);
  if (live == nullptr || live->callback == nullptr) return kj::NEVER_DONE;
  auto request = KJ_ASSERT_NONNULL(live->callback).dropRequest();
  request.setCount(count);
  auto list = request.initInos(static_cast<unsigned>(inos.size()));
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, inos[i].value);
  // Not with whoever waits for it: a call that is given up may never arrive.
  auto pair = kj::newPromiseAndFulfiller<void>();
  tasks_.add(request.send().ignoreResult().then(
      [done = kj::mv(pair.fulfiller)]() mutable { done->fulfill(); }, [](kj::Exception&&) {}));
  return kj::mv(pair.promise);
}

Task<void> Sessions::tellView() {
  uint64_t version = queries_.viewVersion();
  for (;;) {
    co_await cluster_.viewAfter(version);
    version = cluster_.view().version;
    for (auto& [id, live] : live_) {
      KJ_IF_MAYBE(callback, live->callback) {
        auto request = callback->viewChangedRequest();
        request.setVersion(version);
        // A hint: who misses it asks with view().
        tasks_.add(request.send().ignoreResult().catch_([](kj::Exception&&) {}));
      }
    }
    co_await env_.clock.timer().afterDelay(kViewToldMs * kj::MILLISECONDS);
  }
}

kj::Promise<void> Sessions::prepareHandover() {
  kj::Vector<kj::Promise<void>> answers;
  for (auto& [id, live] : live_) {
    KJ_IF_MAYBE(callback, live->callback) {
      answers.add(callback->prepareHandoverRequest().send().ignoreResult().catch_([](kj::Exception&&) {}));
    }
  }
  return kj::joinPromises(answers.releaseAsArray()).exclusiveJoin(env_.clock.timer().afterDelay(kKernelMs * kj::MILLISECONDS));
}

Task<void> Sessions::proposeOwn(CommandMessage command, kj::StringPtr what) {
  auto outcome = co_await replicator_.propose(kj::mv(command));
  auto err = outcome->getRoot<schema::Outcome>().getErr();
  KJ_REQUIRE(err == Errno::OK, "the name server's own command was refused", what, nameOf(err));
}

Task<void> Sessions::settleOne(InodeId ino) {
  auto hold = co_await leases_.use(ino, SessionId());
}

kj::Promise<void> Sessions::settleAll() {
  auto waits = kj::heapArrayBuilder<kj::Promise<void>>(leases_.size());
  for (auto ino : leases_.allHeld(InodeId(), leases_.size())) waits.add(settleOne(ino));
  return calls_.wrap(kj::joinPromises(waits.finish()));
}

// --- capabilities ---

class Sessions::NameServerServer final : public schema::NameServer::Server {
 public:
  NameServerServer(kj::Own<Link> link, uint64_t connection, RpcCaller caller)
      : link_(kj::mv(link)), connection_(connection), caller_(kj::mv(caller)) {}

 protected:
  kj::Promise<void> attach(AttachContext context) override {
    if (link_->sessions == nullptr) return gone("the name server stops");
    auto& sessions = *link_->sessions;
    return sessions.calls_.wrap<void>(sessions.attach(connection_, caller_, context));
  }
  kj::Promise<void> died(DiedContext context) override {
    if (link_->sessions == nullptr) return gone("the name server stops");
    auto& sessions = *link_->sessions;
    return sessions.calls_.wrap<void>(sessions.died(caller_, context));
  }

 private:
  kj::Own<Link> link_;
  const uint64_t connection_;
  const RpcCaller caller_;
};

schema::NameServer::Client Sessions::nameServer(uint64_t connection, const RpcCaller& caller) {
  return kj::heap<NameServerServer>(kj::addRef(*link_), connection, caller);
}

}  // namespace dfs
