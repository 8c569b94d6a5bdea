// How a client begins or continues its session: attach, then the claims of what it holds (S5).

#include "common/cluster/versions.h"
#include "nameserver/session/session_server.h"

namespace dfs {
namespace {

constexpr size_t kTextBytesMax = 256;

}  // namespace

bool Sessions::belongsTo(const Live& live, const RpcCaller& caller) {
  if (caller.access == Access::UNCHECKED) return true;
  return live.machine ? live.machine == caller.machine : caller.access != Access::RESTRICTED;
}

Task<Errno> Sessions::startSession(SessionId id, std::string host, std::string what,
                                   MachineId machine) {
  auto command = stamper_.own();
  auto start = command->getRoot<schema::Command>().getDo().initStartSession();
  start.setId(id.value);
  start.setHost(host.c_str());
  start.setWhat(what.c_str());
  if (machine) toWire(machine, start.initMachine());
  auto starting = starting_.insert(machine);
  KJ_DEFER(starting_.erase(starting));
  auto outcome = co_await replicator_.propose(kj::mv(command));
  auto err = outcome->getRoot<schema::Outcome>().getErr();
  if (err != Errno::OK) co_return err;
  cluster_.viewMayHaveChanged();
  if (find(id) == nullptr) {
    live_[id] = kj::heap<Live>(id, kj::mv(host), kj::mv(what), now());
    live_[id]->claimed->open();
    KJ_LOG(INFO, "a session began", id, live_[id]->host.c_str(), live_[id]->what.c_str());
  }
  KJ_IF_MAYBE(info, queries_.session(id)) bind(*live_[id], info->machine);
  co_return Errno::OK;
}

Task<void> Sessions::attach(uint64_t connection, RpcCaller caller, AttachContext context) {
  auto params = context.getParams();
  auto results = context.getResults();
  SessionId id(params.getSession());
  auto heardMs = now();
  if (!id || params.getHost().size() > kTextBytesMax || params.getWhat().size() > kTextBytesMax) {
    results.setErr(Errno::INVAL);
    co_return;
  }
  if (!replicator_.leading()) {
    results.setErr(Errno::NOT_LEADER);
    co_return;
  }
  auto version = versionOr1(params.getVersion());
  if (version > kSessionVersion) {
    auto why = tooNew("what this client says to a name server", version, kSessionVersion,
                      "install the newer dfs-nameserver first");
    KJ_LOG(WARNING, "a client is refused", params.getHost(), why);
    results.setErr(Errno::REFUSED);
    results.setWhy(why);
    co_return;
  }
  auto of = fromWire(params.getCluster());
  KJ_IF_MAYBE(ours, queries_.cluster()) {
    // What it has heard is no part of this cluster's history, and says nothing of it.
    if (of && of != ours->uuid) {
      results.setErr(Errno::WRONG_CLUSTER);
      co_return;
    }
  }
  bool isRestricted = caller.access == Access::RESTRICTED;
  if (!isRestricted && !cluster_.admits(fromWire(params.getHeard()))) {
    results.setErr(Errno::AGAIN);
    co_return;
  }
  auto live = find(id);
  bool born = live == nullptr && params.getFresh();
  if (isRestricted && born && sessionsOf(caller.machine) >= kSessionsPerRestrictedMachineMax) {
    results.setErr(Errno::REFUSED);
    results.setWhy("this machine has too many sessions; end some of its mounts or commands");
    co_return;
  }
  if (isRestricted && live != nullptr && belongsTo(*live, caller) && !params.getFresh() &&
      !queries_.knows(fromWire(params.getHeard()))) {
    beginEnd(id, false, "it has seen metadata that this name server does not know");  // A20
  }
  bool binds = live != nullptr && !live->ending && !live->machine && caller.machine &&
               belongsTo(*live, caller);
  if (born || binds) {
    auto err =
        co_await startSession(id, params.getHost().cStr(), params.getWhat().cStr(), caller.machine);
    if (err != Errno::OK) {
      results.setErr(err);
      co_return;
    }
  } else if (live != nullptr && live->ending) {
    co_await live->ended->wait();  // S1
  }
  co_await replicator_.confirm();
  live = find(id);
  if (live == nullptr || live->ending || !belongsTo(*live, caller)) {
    results.setErr(Errno::STALE);
    co_return;
  }
  if (watches_.overtaken(id, params.getRemembers())) {
    results.setErr(Errno::AGAIN);
    co_return;
  }

  detach(*live, "the session has attached again");
  live->heardMs = heardMs;
  live->attach = ++attaches_;
  live->connection = connection;
  live->callback = params.getCallback();
  live->address = caller.address;
  live->canceler = kj::heap<kj::Canceler>();
  live->delaysNames = delaysNames(params.getNames());
  live->ownsDirectories = live->delaysNames && params.getOwnsDirectories() && !live->restrictions;
  live->followsLeader = params.getFollowsLeader();
  live->isCommand = params.getIsCommand();
  live->reservesQuota = params.getReservesQuota();
  if (born && params.getHeard().getIndex() != 0) live->recoveringMs = now();
  if (!live->followsLeader) holders_.note({InodeId(), id, true});
  watches_.attached(id, params.getRemembers());
  live->claiming.clear();
  live->claimingPins.clear();
  live->claimingLocks.clear();
  if (!born) live->claimed = kj::heap<Gate>();
  results.setErr(Errno::OK);
  results.setAttach(live->attach);
  results.setSession(capabilityFor({id, live->attach}));
  results.setLeaseMs(kSessionLeaseMs);
  results.setClaimsWanted(!born);
  KJ_IF_MAYBE(info, queries_.session(id)) {
    results.setLastSequence(info->lastSequence);
  }
  KJ_IF_MAYBE(cluster, queries_.cluster()) {
    toWire(cluster->uuid, results.initCluster());
  }
  results.setView(queries_.viewVersion());
  toWire(stamper_.now(), results.initNow());
  results.setVersion(kSessionVersion);
  toWire(cluster_.moment(), results.initMoment());
  results.setTakesGranted(true);
  results.setDelaysNames(live->delaysNames);
  results.setTakesOrdered(!live->restrictions);
  if (caller.machine)
    toWire(live->restrictions.value_or(Restrictions()), results.initRestrictions());
}

bool Sessions::delaysNames(schema::Names wanted) {
  if (wanted != schema::Names::AS_THE_CLUSTER) return wanted == schema::Names::DELAYED;
  auto info = queries_.cluster();
  return info != nullptr && KJ_ASSERT_NONNULL(info).delaysNames;
}

Task<void> Sessions::claim(
    CallOrigin caller, Ctx<schema::Session::ClaimParams, schema::Session::ClaimResults> context) {
  auto claims = context.getParams().getLeases();
  auto locks = context.getParams().getLocks();
  if (claims.size() + locks.size() > kClaimsPerCallMax) {
    context.getResults().setErr(Errno::INVAL);
    co_return;
  }
  co_await replicator_.confirm();
  auto& live = current(caller);
  if (!addClaims(live, locks)) {
    context.getResults().setErr(Errno::INVAL);
    co_return;
  }
  bool first = unclaimed_.contains(live.id);
  auto confinement = confinementOf(live.id);
  for (auto claim : claims) {
    InodeId ino(claim.getIno());
    bool isInside = !confinement || confinement->concerns(ino);
    if (claim.getPinned() && queries_.isOrphan(ino) && isInside) live.claimingPins.insert(ino);
    if (claim.getLease() != schema::Lease::EXCLUSIVE) continue;
    auto attr = queries_.getattr(ino);
    bool isHeldKind = attr.ok() && (attr->kind == schema::Kind::FILE || attr->kind == schema::Kind::DIRECTORY);
    bool mayBeHeld = claim.getIsNew() || isHeldKind;
    if (confinement && !confinement->mayClaim(claim, term_ << 32)) mayBeHeld = false;
    // Where the log says who may hold what, only an inode that it does not know yet can be taken.
    bool mayTake = holders_.active() ? first && claim.getIsNew() : !serving();
    bool held = mayBeHeld && leases_.claim(ino, live.id, claim.getSequence(), mayTake);
    if (held) {
      live.claiming[ino] = claim.getSequence();
      // It may cover unsaved writes, which the trash wants if the file is removed (P1).
      if (first) versions_.created(ino, live.id);
    } else if (!claim.getIsNew()) {
      sendRecall(live.id, ino, claim.getSequence());
    }
  }
  if (context.getParams().getLast() && !live.claimed->isOpen()) {
    if (!takeClaims(live)) {
      context.getResults().setErr(Errno::STALE);
      beginEnd(live.id, false, "it claims a lock that is another's");
      co_return;
    }
    for (auto ino : leases_.heldBy(live.id)) {
      if (live.claiming.count(ino) == 0) leases_.released(ino, live.id, leases_.sequence(ino));
    }
    live.pins = kj::mv(live.claimingPins);
    live.claiming.clear();
    live.claimingPins.clear();
    live.claimed->open();
    leases_.attachedAgain(live.id);
    claimedOrEnded(live.id);
  }
  context.getResults().setErr(Errno::OK);
}

}  // namespace dfs
