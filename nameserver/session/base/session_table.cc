#include "nameserver/session/base/session_table.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "nameserver/cluster/standstill.h"
#include "nameserver/meta/access.h"

#include <kj/vector.h>

namespace dfs {
namespace {

constexpr uint64_t kSessionTickMs = 250;

}  // namespace

SessionTable::SessionTable(Env& env, Queries& queries, Replicator& replicator, Fences& cluster,
                           Stamper& stamper, kj::TaskSet& tasks)
    : env_(env),
      queries_(queries),
      replicator_(replicator),
      cluster_(cluster),
      stamper_(stamper),
      tasks_(tasks),
      term_(firstAfter(queries.moment().leap, kTermBits) + replicator.term()),
      lastAttach_(term_ << 32) {
  for (auto& info : queries.sessions()) bind(add(info.id, info.host, info.what), info.machine);
}

LiveSession& SessionTable::add(SessionId id, std::string host, std::string what) {
  auto& session = sessions_[id];
  session.id = id;
  session.host = kj::mv(host);
  session.what = kj::mv(what);
  session.heardMs = now();
  return session;
}

void SessionTable::bind(LiveSession& session, MachineId machine) {
  session.machine = machine;
  auto record = machine ? queries_.access().machine(machine) : std::nullopt;
  if (record && record->role == Role::RESTRICTED) session.restrictions = record->restrictions;
}

LiveSession* SessionTable::find(SessionId id) {
  auto found = sessions_.find(id);
  return found == sessions_.end() ? nullptr : &found->second;
}

LiveSession& SessionTable::current(CallOrigin caller) {
  auto session = find(caller.session);
  if (session == nullptr || session->ending || session->attach != caller.attach) {
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the session has reattached or ended"));
  }
  return *session;
}

size_t SessionTable::countOf(const MachineId& machine) const {
  auto count = starting_.count(machine);
  for (auto& [id, session] : sessions_) count += session.machine == machine;
  return count;
}

// --- connections ---

Task<Errno> SessionTable::start(SessionId id, std::string host, std::string what,
                                MachineId machine) {
  auto command = stamper_.own();
  auto record = command->getRoot<schema::Command>().getDo().initStartSession();
  record.setId(id.value);
  record.setHost(host.c_str());
  record.setWhat(what.c_str());
  if (machine) toWire(machine, record.initMachine());
  auto starting = starting_.insert(machine);
  KJ_DEFER(starting_.erase(starting));
  auto outcome = co_await replicator_.propose(kj::mv(command));
  auto err = outcome->getRoot<schema::Outcome>().getErr();
  if (err != Errno::OK) co_return err;
  cluster_.viewMayHaveChanged();
  if (find(id) == nullptr) {
    KJ_LOG(INFO, "a session began", id, host.c_str(), what.c_str());
    add(id, kj::mv(host), kj::mv(what)).reclaimed->open();
  }
  KJ_IF_MAYBE(info, queries_.session(id)) bind(*find(id), info->machine);
  co_return Errno::OK;
}

CallOrigin SessionTable::attach(LiveSession& session, uint64_t connection,
                                schema::Callback::Client callback) {
  detach(session, "the session has attached again");
  session.attach = ++lastAttach_;
  session.cacheRightEndsMs = 0;
  session.connection = connection;
  session.callback = kj::mv(callback);
  session.predecessors.clear();
  return {session.id, session.attach};
}

CallOrigin SessionTable::seize(LiveSession& session) {
  detach(session, "a successor takes over the session");
  session.attach = ++lastAttach_;
  session.cacheRightEndsMs = 0;
  session.heardMs = now();
  return {session.id, session.attach};
}

void SessionTable::detach(LiveSession& session, kj::StringPtr why) {
  session.callback = nullptr;
  session.connection = 0;
  for (auto observer : observers_) observer->sessionDetached(session.id);
  session.canceler.cancel(KJ_EXCEPTION(DISCONNECTED, why));
}

void SessionTable::connectionGone(uint64_t connection) {
  for (auto& [id, session] : sessions_) {
    if (session.connection == connection) detach(session, "the connection has gone");
  }
}

void SessionTable::disconnectAll() {
  // Callbacks first: cancelling a call can start a recall for the next waiter.
  for (auto& [id, session] : sessions_) session.callback = nullptr;
  for (auto& [id, session] : sessions_)
    session.canceler.cancel(KJ_EXCEPTION(DISCONNECTED, "the name server stops"));
}

schema::Callback::Client* SessionTable::callbackOf(SessionId id) {
  if (auto session = find(id)) {
    KJ_IF_MAYBE(callback, session->callback) return callback;
  }
  return nullptr;
}

void SessionTable::sendHint(kj::Promise<void> callback) {
  tasks_.add(callback.catch_([](kj::Exception&&) {}));
}

// --- timeouts ---

Task<void> SessionTable::nextTick() {
  auto dueMs = now() + kSessionTickMs;
  co_await env_.clock.sleep(kSessionTickMs);
  // After a stall, timers fire before the messages that arrived meanwhile are read.
  if (now() > dueMs + kStandstillMs) noTimeoutsUntilMs_ = now() + kHearAgainMs;
}

bool SessionTable::timedOut(uint64_t sinceMs) const {
  return now() >= noTimeoutsUntilMs_ && now() > sinceMs + kSessionPeriodMs;
}

bool SessionTable::isUnresponsive(const LiveSession& session) const {
  return timedOut(session.heardMs);
}

// --- a client's right to its cache ---

void SessionTable::inheritRights(uint64_t untilMs) {
  for (auto& [id, session] : sessions_) session.cacheRightEndsMs = untilMs;
}

void SessionTable::extendCacheRight(SessionId id, uint64_t forMs) {
  auto session = find(id);
  if (session != nullptr && !session->ending) session->cacheRightEndsMs = now() + forMs;
}

void SessionTable::endCacheRight(LiveSession& session) {
  session.cacheRightEndsMs = 0;
  session.cacheRightGivenUp.wake();
}

// --- ends ---

void SessionTable::evict(SessionId id, kj::StringPtr why) {
  if (!beginEnd(id, false)) return;
  auto host = find(id)->host.c_str(), what = find(id)->what.c_str();
  KJ_LOG(WARNING, "a session is ended", id, host, what, why);
}

void SessionTable::evictIfUnresponsive(SessionId id, kj::StringPtr why) {
  auto session = find(id);
  if (session != nullptr && isUnresponsive(*session)) evict(id, why);
}

void SessionTable::evictAbandoned() {
  for (auto& [id, session] : sessions_) {
    if (now() - session.heardMs > kSessionIdleEndMs) evict(id, "unreachable for an hour");
    if (session.isCommand && session.callback == nullptr)
      evictIfUnresponsive(id, "its command has disconnected");
  }
}

bool SessionTable::isRevoked(const LiveSession& session) {
  auto machine = queries_.access().machine(session.machine);
  return machine && machine->revoked;
}

void SessionTable::evictRevoked() {
  for (auto& [id, session] : sessions_) {
    if (isRevoked(session)) evict(id, "its machine is revoked");
  }
}

kj::Promise<void> SessionTable::revokedEnded() {
  kj::Vector<kj::Promise<void>> ends;
  for (auto& [id, session] : sessions_) {
    if (session.ending && isRevoked(session)) ends.add(session.ended.wait());
  }
  return kj::joinPromises(ends.releaseAsArray());
}

bool SessionTable::beginEnd(SessionId id, bool clean) {
  auto session = find(id);
  if (session == nullptr || session->ending) return false;
  session->ending = true;
  endedCount_ += 1;
  tasks_.add(finishEnd(*session, clean));
  return true;
}

Task<void> SessionTable::finishEnd(LiveSession& session, bool clean) {
  // Its calls are cancelled in a later turn of the loop, because one of them may be running now.
  co_await kj::evalLater([]() {});
  auto id = session.id;
  detach(session, "the session is being ended");
  // Once the end is logged, no later leader waits for the session (S5).
  if (auto nowMs = now(); !clean && nowMs < session.cacheRightEndsMs) {
    auto left = (session.cacheRightEndsMs - nowMs) * kj::MILLISECONDS;
    co_await env_.clock.timer().afterDelay(left).exclusiveJoin(session.cacheRightGivenUp.next());
  }
  co_await commitEnd(id, clean);
  cluster_.viewMayHaveChanged();
  session.endedVersion = queries_.viewVersion();
  session.ended.open();
  for (auto observer : observers_) observer->sessionEnded(id, clean);
  co_await cluster_.settled(session.endedVersion);
  for (auto observer : observers_) observer->sessionFenced(id, clean);
  sessions_.erase(id);
}

Task<void> SessionTable::commitEnd(SessionId id, bool clean) {
  for (Backoff backoff(env_, 20, 1000);;) {
    auto command = stamper_.own();
    auto record = command->getRoot<schema::Command>().getDo().initEndSession();
    record.setId(id.value);
    record.setClean(clean);
    auto tried = co_await attempt(replicator_.propose(kj::mv(command)));
    KJ_IF_MAYBE(outcome, tried.value) {
      auto err = (*outcome)->getRoot<schema::Outcome>().getErr();
      // STALE: it has ended before.
      KJ_REQUIRE(err == Errno::OK || err == Errno::STALE, "cannot end a session", nameOf(err));
      co_return;
    }
    KJ_IF_MAYBE(e, tried.failure) {
      if (e->getType() != kj::Exception::Type::OVERLOADED) kj::throwFatalException(kj::mv(*e));
    }
    co_await backoff.wait();
  }
}

}  // namespace dfs
