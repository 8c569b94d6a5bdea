#include "fuse-client/remote/session.h"

#include "common/cluster/versions.h"
#include "common/net/access.h"
#include "fuse-client/remote/callback.h"

#include <format>

namespace dfs {
namespace {

constexpr size_t kWhatBytesMax = 256;  // that a name server takes

uint64_t randomId(Env& env) {
  for (;;) {
    uint64_t id = env.random.next();
    if (id != 0) return id;
  }
}

void announceRelease(schema::NameServer::AttachParams::Builder hello) {
  hello.setVersion(kSessionVersion);
  hello.setRelease(kRelease);
  // The name servers of release 0.12.0 read these flags.
  hello.setOwnsDirectories(true);
  hello.setFollowsLeader(true);
  hello.setReservesQuota(true);
  hello.setChargesHoles(true);
  hello.setPredictsRestrictions(true);
  hello.setObeysLimits(true);
  hello.setKnowsPolicies(true);
  hello.setDropsNames(true);
  hello.setTakesAccessTimes(true);
  hello.setTakesEarlyRecalls(true);
}

void requireSupportedRelease(schema::NameServer::AttachResults::Reader reply) {
  auto version = versionOr1(reply.getVersion());
  if (version > kSessionVersion) {
    refuseTooNew("what this name server says to clients", version, kSessionVersion,
                 "install the newer dfs-mount");
  }
  // Release 0.12.0 does not name itself, but it sets commitsAccess once its upgrade is finalized.
  if (reply.getRelease() != 0 || reply.getCommitsAccess()) return;
  auto why = std::format(
      "the name servers are older than {}, or their last upgrade was not finalized: "
      "upgrade them first",
      kPreviousRelease);
  kj::throwFatalException(
      kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::str(why.c_str())));
}

}  // namespace

Session::Session(Env& env, SessionOptions options, kj::TaskSet& tasks)
    : env_(env),
      options_(kj::mv(options)),
      tasks_(tasks),
      leader_(env, options_.nameservers, options_.groupMemory),
      clock_(env.clock),
      id_(randomId(env)) {}

void Session::start(SessionListener& listener) {
  listener_ = &listener;
  if (options_.isSingle) lockout_.arm();
  setSession(id_.value);
  tasks_.add(live());
  tasks_.add(watchRefusals());
}

kj::Promise<void> Session::ready() {
  KJ_IF_MAYBE(e, refused_) return kj::cp(*e);
  if (capability_ != nullptr) return kj::READY_NOW;
  return changed_.next().then([this]() { return ready(); });
}

kj::Promise<schema::Session::Client> Session::whenAttached() {
  KJ_IF_MAYBE(client, capability_) return *client;
  return changed_.next().then([this]() { return whenAttached(); });
}

kj::Promise<void> Session::whenDisconnected(uint64_t connection) {
  if (!attached() || connection != attachCount_) return kj::READY_NOW;
  return changed_.next().then([this, connection]() { return whenDisconnected(connection); });
}

// --- the lease ---

bool Session::leaseValid() {
  return capability_ != nullptr && env_.clock.bootMs() < validUntilMs_;
}

bool Session::hasCacheRightFrom(uint64_t connection) {
  return attached() && connection == attachCount_ && listener_->hasCacheRight();
}

kj::Promise<void> Session::whenValid() {
  if (leaseValid()) return kj::READY_NOW;
  auto next = attached() ? renewal() : changed_.next();
  return next.then([this]() { return whenValid(); });
}

kj::Promise<void> Session::renewal() {
  // The next renewal to be sent; one that is under way may have been sent before this call.
  auto wait = [](Session& self, uint64_t wanted, uint64_t era) -> Task<void> {
    while (self.renewalsAnswered_ < wanted && self.era_ == era) co_await self.changed_.next();
  };
  renewalWanted_ = renewalsSent_ + 1;
  renewWanted_.wake();
  return wait(*this, renewalWanted_, era_);
}

void Session::extendLease(uint64_t sentMs, uint32_t leaseMs) {
  uint64_t off = leaseMs * kDriftPerMille / 1000 + kLeaseMarginMs;
  uint64_t until = sentMs + (leaseMs > off ? leaseMs - off : 0);
  validUntilMs_ = kj::max(validUntilMs_, until);
}

// --- the life of the session ---

Task<void> Session::live() {
  Backoff backoff(env_, kFirstBackoffMs, kLastBackoffMs);
  for (;;) {
    auto tried = co_await attempt(kj::Promise<bool>(attachOnce()));
    if (std::exchange(isAttaching_, false)) attachEnded_.wake();
    KJ_IF_MAYBE(failure, tried.failure) {
      trouble_ = failure->getDescription().cStr();
      leader_.disconnect();
      if (!mayRetry(*failure)) {
        if (attachCount_ == 0) {
          refused_ = kj::mv(*failure);
          changed_.wake();
          co_return;
        }
        KJ_LOG(ERROR, "the name server refuses this session; retrying", *failure);
      }
    }
    if (ending_) co_return;
    if (!attached()) {
      co_await backoff.wait();
      continue;
    }
    backoff.reset();
    trouble_ = "";
    auto number = attachCount_;
    auto client = KJ_ASSERT_NONNULL(capability_);
    auto renewing = attempt(kj::Promise<void>(renewFor(number, client)));
    auto following = attempt(kj::Promise<void>(followView(number, client)));
    auto broken = broken_.next().then([]() -> kj::Maybe<kj::Exception> { return nullptr; });
    auto ended = renewing.exclusiveJoin(kj::mv(following)).exclusiveJoin(kj::mv(broken));
    auto why = co_await kj::mv(ended);
    KJ_IF_MAYBE(e, why) trouble_ = e->getDescription().cStr();
    if (ending_) co_return;
    disconnect(number);
  }
}

Task<void> Session::watchRefusals() {
  for (;;) {
    auto reason = co_await leader_.refused();
    if (attachCount_ == 0) {
      refused_ = kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::str(reason));
      changed_.wake();
      co_return;
    }
    if (isRevocation(reason) && !attached() && !lockout_.isActive()) {
      KJ_LOG(ERROR, "all calls fail until this machine joins again", reason.c_str());
      lockout_.begin(kj::mv(reason));
    }
    co_await env_.clock.timer().afterDelay(kLastBackoffMs * kj::MILLISECONDS);
  }
}

void Session::setSession(uint64_t id) {
  id_ = SessionId(id);
  record();
}

void Session::record() {
  if (options_.sessionAt != nullptr)
    *options_.sessionAt = (predecessors_.any() ? predecessors_.oldest() : id_).value;
  recorder_.put<schema::ClientState::SessionState>(RecordKind::SESSION, 0,
                                                   [this](auto to) { save(to); });
}

void Session::disconnect(uint64_t connection) {
  if (connection != attachCount_ || capability_ == nullptr) return;
  capability_ = nullptr;
  listener_->disconnected();
  leader_.disconnect();
  broken_.wake();
  changed_.wake();
}

void Session::sessionHasEnded(kj::StringPtr how) {
  if (options_.isSingle) {
    ending_ = true;
    lockout_.begin("the session has ended");
  } else {
    KJ_LOG(WARNING, "the session has ended; starting a new one", how, id_);
  }
  auto ended = id_;
  predecessors_.takeoverFailed(ended);
  ++era_;
  setSession(randomId(env_));
  fresh_ = true;
  attachNumber_ = 0;
  validUntilMs_ = 0;
  sessionView_ = 0;
  window_.beginAnew();
  capability_ = nullptr;
  listener_->ended(ended);
  viewChanged_.wake();
  changed_.wake();
}

Task<bool> Session::attachOnce() {
  auto bootstrap = co_await leader_.connected();
  auto nameServer = bootstrap.castAs<schema::NameDoor>().nameServerRequest().send().getNameServer();
  ++attachTries_;
  co_await listener_->attaching();
  if (ending_) co_return false;
  isAttaching_ = true;
  hasWatchers_ = false;  // a hint may overtake the reply
  auto request = nameServer.attachRequest();
  announceRelease(request);
  request.setRemembers(attachTries_);
  request.setSession(id_.value);
  request.setFresh(fresh_);
  request.setCallback(kj::heap<CallbackServer>(*this));
  request.setHost(options_.host.c_str());
  request.setIsCommand(options_.isCommand);
  request.setCachedMax(kj::min(options_.cachedMax, UINT32_MAX));
  request.setRecoveries(recoveries_);
  if (!options_.programVersion.empty()) request.setProgramVersion(options_.programVersion.c_str());
  // For people; of a long path its end says more.
  auto& what = options_.what;
  bool fits = what.size() <= kWhatBytesMax;
  request.setWhat((fits ? what : "..." + what.substr(what.size() - kWhatBytesMax + 3)).c_str());
  toWire(heard_, request.initHeard());
  request.getHeard().setInGroup(leader_.knowsGroup());
  toWire(cluster_, request.initCluster());
  request.setNames(options_.names);
  uint64_t sentMs = env_.clock.bootMs();
  // A leader that starts may let a new session wait until the old ones have claimed or ended (S5):
  // hence patience well beyond a lease.
  kj::Promise<capnp::Response<schema::NameServer::AttachResults>> sent = request.send();
  auto answer = co_await withTimeout(env_, 4 * kSessionLeaseMs, kj::mv(sent));

  switch (answer.getErr()) {
    case Errno::OK:
      break;
    case Errno::NOT_LEADER:
      leader_.disconnect();
      co_return false;
    case Errno::STALE:
      if (fresh_) {
        setSession(randomId(env_));  // an unlucky number, or a repeat that came too late
      } else {
        sessionHasEnded("attach was refused");
      }
      co_return false;
    case Errno::OVERLOADED:
    case Errno::AGAIN:
      co_return false;
    case Errno::WRONG_CLUSTER:
      kj::throwFatalException(KJ_EXCEPTION(
          FAILED, "the name server belongs to another cluster: check the addresses it was given"));
    default:
      if (answer.getWhy().size() != 0) {
        kj::throwFatalException(KJ_EXCEPTION(FAILED, answer.getWhy()));
      }
      kj::throwFatalException(KJ_EXCEPTION(FAILED,
                                           "the name server refuses this client; its log says why",
                                           nameOf(answer.getErr())));
  }

  auto cluster = fromWire(answer.getCluster());
  KJ_REQUIRE(!cluster_ || cluster_ == cluster,
             "the name server belongs to another cluster than before", toString(cluster));
  requireSupportedRelease(answer);
  cluster_ = cluster;
  heard_.moveTo(term_ = fromWire(answer.getMoment()));
  auto topBefore = top();
  restrictions_ = fromWire(answer.getRestrictions());
  if (attachCount_ > 0 && top() != topBefore) {
    KJ_LOG(WARNING, "this machine has joined again with another --path; unmount and mount again");
  }
  if (answer.hasRestrictions()) lockout_.arm();
  throttle_.setShares(fromWire(answer.getShares()));
  leaderFeatures_ = {.ordersLinks = answer.getOrdersLinks(),
                     .publishesMany = answer.getPublishesMany()};
  hasWatchers_ = hasWatchers_ || answer.getHasWatchers();
  ++watchedVersion_;
  delaysNames_ = answer.getDelaysNames();
  listener_->attached(delaysNames_ && answer.getTakesOrdered());
  fresh_ = false;
  auto client = answer.getSession();
  auto reclaimed = co_await reclaim(nameServer, client, answer.getClaimsWanted());
  if (!reclaimed) co_return false;
  record();
  ++attachCount_;
  attachNumber_ = answer.getAttach();
  sessionView_ = kj::max(sessionView_, answer.getView());
  extendLease(sentMs, answer.getLeaseMs());
  listener_->renewed(sentMs, 0, false);
  clock_.told(fromWire(answer.getNow()));
  capability_ = kj::mv(client);
  lockout_.end();
  if (delaysNames_)
    renewalWanted_ = renewalsSent_ + 1;  // it says whether there is room for what is answered ahead
  changed_.wake();
  co_return true;
}

Task<bool> Session::reclaim(schema::NameServer::Client server, schema::Session::Client client,
                            bool claimsWanted) {
  co_await listener_->beforeClaims(client);
  if (predecessors_.awaitTakeover()) {
    predecessors_.addHolder(id_);
    record();
    auto err = co_await predecessors_.takeOver(client, id_, *listener_);
    if (err == Errno::STALE) sessionHasEnded("that of the crashed process cannot be taken over");
    if (err != Errno::OK) co_return false;
    claimsWanted = true;
  }
  if (claimsWanted) {
    auto claimed = co_await claimAll(client);
    if (!claimed) co_return false;
  }
  predecessors_.takeoverDone();
  record();
  co_return co_await predecessors_.endAll(server);
}

Task<bool> Session::claimAll(schema::Session::Client client) {
  auto all = listener_->claims();
  auto& claims = all.leases;
  auto& locks = all.locks;
  for (size_t from = 0, lockFrom = 0;;) {
    size_t count = kj::min(claims.size() - from, size_t(kClaimsPerCallMax));
    size_t lockCount = kj::min(locks.size() - lockFrom, size_t(kClaimsPerCallMax) - count);
    bool last = from + count == claims.size() && lockFrom + lockCount == locks.size();
    auto request = client.claimRequest();
    auto lockList = request.initLocks(lockCount);
    for (size_t i = 0; i < lockCount; ++i) toWire(locks[lockFrom + i], lockList[i]);
    lockFrom += lockCount;
    auto list = request.initLeases(count);
    for (size_t i = 0; i < count; ++i) {
      auto& claim = claims[from + i];
      list[i].setIno(claim.ino.value);
      list[i].setSequence(claim.sequence);
      list[i].setLease(claim.sequence == 0 ? schema::Lease::NONE : schema::Lease::EXCLUSIVE);
      list[i].setPinned(claim.pinned);
      list[i].setIsNew(claim.isNew);
    }
    request.setLast(last);
    kj::Promise<capnp::Response<schema::Session::ClaimResults>> sent = request.send();
    auto answer = co_await withTimeout(env_, 4 * kSessionLeaseMs, kj::mv(sent));
    if (answer.getErr() == Errno::STALE) {
      sessionHasEnded("claims were refused");
      co_return false;
    }
    if (answer.getErr() != Errno::OK) co_return false;
    from += count;
    if (last) co_return true;
  }
}

Task<void> Session::renewFor(uint64_t number, schema::Session::Client client) {
  // Ends when the connection is of no use. The renewal is the probe for all calls on it.
  for (;;) {
    if (renewalsSent_ >= renewalWanted_) {
      auto pause = env_.clock.timer().afterDelay(kMemoryRenewMs * kj::MILLISECONDS);
      co_await pause.exclusiveJoin(renewWanted_.next());
    }
    uint64_t sentMs = env_.clock.bootMs();
    uint64_t mine = ++renewalsSent_;
    auto request = client.renewRequest();
    request.setStalledChain(static_cast<uint32_t>(chainWaits_.stalled(sentMs).value));
    if (auto report = load_.take(sentMs)) {
      toWire(*report, request.initLoad());
      if (!throttle_.empty()) toWire(throttle_.takeUsed(report->ms), request.initSharesUsed());
    }
    kj::Promise<capnp::Response<schema::Session::RenewResults>> sent = request.send();
    auto answer = co_await withTimeout(env_, kSilenceMs, kj::mv(sent));
    if (number != attachCount_) co_return;
    if (answer.getErr() == Errno::STALE || answer.getErr() == Errno::NOT_LIVE) {
      sessionHasEnded("renewal was refused");
      co_return;
    }
    if (answer.getErr() == Errno::OVERLOADED) continue;
    if (answer.getErr() != Errno::OK) co_return;
    extendLease(sentMs, answer.getLeaseMs());
    leaderFeatures_.syncsEverything = answer.getSyncsEverything();
    listener_->renewed(sentMs, answer.getDrop(), answer.getRoom());
    clock_.told(fromWire(answer.getNow()));
    throttle_.setShares(fromWire(answer.getShares()));
    heard_.index = kj::max(heard_.index, answer.getIndex());
    listener_->logSynced(heard_);
    if (answer.getActiveMs() != 0) heard_.activeMs = answer.getActiveMs();
    if (!ending_) record();
    renewalsAnswered_ = mine;
    changed_.wake();
  }
}

Task<void> Session::end() {
  if (isAttaching_) {
    // The name server may have opened the session already, and would keep it for an hour.
    auto late = env_.clock.timer().afterDelay(kSilenceMs * kj::MILLISECONDS);
    co_await attachEnded_.next().exclusiveJoin(kj::mv(late));
  }
  while (attached()) {
    auto client = co_await whenAttached();
    auto number = attachCount_;
    ending_ = true;
    kj::Promise<capnp::Response<schema::Session::EndResults>> sent = client.endRequest().send();
    auto tried = co_await attempt(withTimeout(env_, kSessionLeaseMs, kj::mv(sent)));
    if (tried.value != nullptr) {
      if (options_.sessionAt != nullptr) *options_.sessionAt = 0;
      break;  // whatever it says, the session is at its end
    }
    disconnect(number);
  }
  ending_ = true;
  capability_ = nullptr;
  broken_.wake();
}

void Session::save(schema::ClientState::SessionState::Builder to) {
  to.setId(id_.value);
  toWire(cluster_, to.initCluster());
  toWire(heard_, to.initHeard());
  to.setAttachTries(attachTries_);
  to.setNextRequest(window_.next());
  to.setDelaysNames(delaysNames_);
  if (lockout_.isArmed()) toWire(restrictions_, to.initRestrictions());
  toWire(clock_.wallTime(), to.initClock());
  to.setRecoveries(recoveries_);
  predecessors_.save(id_, to);
}

void Session::restore(schema::ClientState::SessionState::Reader from) {
  // As if its first connection had just been lost.
  predecessors_.restore(from);
  fresh_ = predecessors_.any();
  recoveries_ = from.getRecoveries();
  attachCount_ = 1;
  cluster_ = fromWire(from.getCluster());
  heard_ = fromWire(from.getHeard());
  attachTries_ = from.getAttachTries();
  if (!fresh_) window_.beginAnew(from.getNextRequest());
  delaysNames_ = from.getDelaysNames();
  restrictions_ = fromWire(from.getRestrictions());
  if (from.hasRestrictions()) lockout_.arm();
  clock_.told(fromWire(from.getClock()));
  setSession(fresh_ ? id_.value : from.getId());
}

void Session::noteChange() {
  ++changes_;
  lastChangeMs_ = env_.clock.bootMs();
}

// --- request ids ---

Session::Request::Request(Session& session)
    : session_(session), era_(session.era_), id_{session.id_.value, session.window_.take()} {}

Session::Request::~Request() noexcept(false) {
  if (era_ == session_.era_) session_.window_.answered(id_.sequence);
}

// --- the view ---

void Session::takeView(schema::View::Reader reader) {
  if (reader.getVersion() <= view_.version) return;
  update(view_, reader);
  noteView(env_, view_);
  viewChanged_.wake();
}

Task<void> Session::followView(uint64_t number, schema::Session::Client client) {
  for (;;) {
    auto request = client.viewRequest();
    request.setKnown(view_.version);
    request.setAcceptsDelta(true);
    kj::Promise<capnp::Response<schema::Session::ViewResults>> sent = request.send();
    auto tried = co_await attempt(kj::mv(sent));
    if (number != attachCount_) co_return;
    KJ_IF_MAYBE(failure, tried.failure) {
      if (failure->getType() == kj::Exception::Type::DISCONNECTED) co_return;
      if (!mayRetry(*failure)) kj::throwFatalException(kj::mv(*failure));
    }
    KJ_IF_MAYBE(answer, tried.value) {
      if (answer->getErr() == Errno::OK) {
        takeView(answer->getView());
        continue;
      }
      if (answer->getErr() == Errno::NOT_LEADER) co_return;
    }
    co_await env_.clock.timer().afterDelay(kFirstBackoffMs * 10 * kj::MILLISECONDS);
  }
}

kj::Promise<void> Session::viewAtLeast(uint64_t version) {
  if (view_.version >= version) return kj::READY_NOW;
  return viewChanged_.next().then([this, version]() { return viewAtLeast(version); });
}

kj::Promise<void> Session::epochAfter(ChainId chain, uint64_t epoch, uint64_t era) {
  auto info = view_.chain(chain);
  if (era != era_ || info == nullptr || info->epoch != epoch) return kj::READY_NOW;
  return viewChanged_.next().then(
      [this, chain, epoch, era]() { return epochAfter(chain, epoch, era); });
}

}  // namespace dfs
