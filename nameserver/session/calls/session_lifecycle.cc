#include "nameserver/session/calls/session_lifecycle.h"

#include "common/cluster/versions.h"
#include "nameserver/session/leases/confinement.h"

#include <format>

namespace dfs {
namespace {

constexpr size_t kTextBytesMax = 256;

bool belongsTo(const LiveSession& session, const RpcCaller& peer) {
  if (peer.access == Access::UNCHECKED) return true;
  return session.machine ? session.machine == peer.machine : peer.access != Access::RESTRICTED;
}

std::string refusalOfVersion(schema::NameServer::AttachParams::Reader params) {
  if (auto version = versionOr1(params.getVersion()); version > kSessionVersion) {
    return tooNew("what this client says to a name server", version, kSessionVersion,
                  "install the newer dfs-nameserver first")
        .cStr();
  }
  if (params.getRelease() != 0 || (params.getTakesEarlyRecalls() && params.getTakesAccessTimes()))
    return "";
  return std::format(
      "this program is older than {}: stop or unmount it, install the new version, and start it "
      "again",
      kPreviousRelease);
}

}  // namespace

Task<Outcome<SessionLifecycle::Attached>> SessionLifecycle::attach(uint64_t connection,
                                                                   RpcCaller peer,
                                                                   AttachParams params,
                                                                   AttachResults results) {
  SessionId id(params.getSession());
  auto heardMs = clock_.bootMs();
  auto err = checkAttach(peer, params, results);
  if (err != Errno::OK) co_return err;
  auto session = sessions_.find(id);
  bool isNew = session == nullptr && params.getFresh();
  bool isOwn = session != nullptr && belongsTo(*session, peer);
  if (isOwn && peer.access == Access::RESTRICTED && !params.getFresh() &&
      !queries_.knows(fromWire(params.getHeard()))) {
    sessions_.evict(id, "it has seen metadata that this name server does not know");  // A20
  }
  bool bindsMachine = isOwn && !session->ending && !session->machine && peer.machine;
  if (isNew || bindsMachine) {
    err = co_await sessions_.start(id, params.getHost().cStr(), params.getWhat().cStr(),
                                   peer.machine);
    if (err != Errno::OK) co_return err;
  } else if (session != nullptr && session->ending) {
    // A client empties its cache before it attaches (M5).
    if (isOwn && !caches_.watches().overtaken(id, params.getRemembers()))
      sessions_.endCacheRight(*session);
    co_await session->ended.wait();  // S1
  }
  co_await replicator_.confirm();
  session = sessions_.find(id);
  if (session == nullptr || session->ending || !belongsTo(*session, peer)) co_return Errno::STALE;
  if (caches_.watches().overtaken(id, params.getRemembers())) co_return Errno::AGAIN;

  auto origin = sessions_.attach(*session, connection, params.getCallback());
  session->heardMs = heardMs;
  session->address = peer.address;
  session->machineName = peer.name.empty() ? session->host : peer.name;
  session->auditName = peer.machine ? peer.text() : peer.text() + " on " + session->host;
  negotiate(*session, params);
  if (!isNew) session->reclaimed = kj::heap<Gate>();
  results.setClaimsWanted(!isNew);
  describe(*session, results);
  if (peer.machine)
    toWire(session->restrictions.value_or(Restrictions()), results.initRestrictions());
  co_return Attached{origin, session->restrictions.has_value()};
}

Errno SessionLifecycle::checkAttach(const RpcCaller& peer, AttachParams params,
                                    AttachResults results) {
  SessionId id(params.getSession());
  if (!id || params.getHost().size() > kTextBytesMax || params.getWhat().size() > kTextBytesMax)
    return Errno::INVAL;
  if (!replicator_.leading()) return Errno::NOT_LEADER;
  if (auto why = refusalOfVersion(params); !why.empty()) {
    KJ_LOG(WARNING, "a client is refused", params.getHost(), why);
    results.setWhy(why);
    return Errno::REFUSED;
  }
  // This comes before admits(): a position in another cluster's log says nothing about ours.
  auto theirs = fromWire(params.getCluster());
  KJ_IF_MAYBE(ours, queries_.cluster()) {
    if (theirs && theirs != ours->uuid) return Errno::WRONG_CLUSTER;
  }
  if (peer.access != Access::RESTRICTED)
    return cluster_.admits(fromWire(params.getHeard())) ? Errno::OK : Errno::AGAIN;
  if (params.getFresh() && sessions_.find(id) == nullptr &&
      sessions_.countOf(peer.machine) >= kSessionsPerRestrictedMachineMax) {
    results.setWhy("this machine has too many sessions; end some of its mounts or commands");
    return Errno::REFUSED;
  }
  return Errno::OK;
}

void SessionLifecycle::negotiate(LiveSession& session, AttachParams params) {
  session.delaysNames = delaysNames(params.getNames());
  auto confinement = leases_.confinementOf(session.id);
  session.takesOrdered = !confinement || confinement->mayWriteBehind();
  session.ownsDirectories =
      session.delaysNames && params.getOwnsDirectories() && session.takesOrdered;
  session.isCommand = params.getIsCommand();
  session.programVersion =
      std::string_view(params.getProgramVersion().cStr()).substr(0, kTextBytesMax);
  session.recoveries = params.getRecoveries();
  caches_.watches().attached(session.id, params.getRemembers(),
                             confinement ? 0 : params.getCachedMax());
}

bool SessionLifecycle::delaysNames(schema::Names wanted) {
  if (wanted != schema::Names::AS_THE_CLUSTER) return wanted == schema::Names::DELAYED;
  auto info = queries_.cluster();
  return info != nullptr && KJ_ASSERT_NONNULL(info).delaysNames;
}

void SessionLifecycle::describe(const LiveSession& session, AttachResults results) {
  results.setAttach(session.attach);
  results.setLeaseMs(kSessionLeaseMs);
  KJ_IF_MAYBE(info, queries_.session(session.id)) results.setLastSequence(info->lastSequence);
  KJ_IF_MAYBE(cluster, queries_.cluster()) toWire(cluster->uuid, results.initCluster());
  results.setView(queries_.viewVersion());
  toWire(stamper_.now(), results.initNow());
  results.setVersion(kSessionVersion);
  toWire(cluster_.moment(), results.initMoment());
  results.setDelaysNames(session.delaysNames);
  results.setTakesOrdered(session.takesOrdered);
  results.setOrdersLinks(!session.restrictions);
  results.setPublishesMany(!session.restrictions);
  results.setRelease(kRelease);
  // Only clients of release 0.12.0 read these.
  results.setTakesGranted(true);
  results.setSendsEarlyRecalls(true);
  results.setCommitsAccess(true);
}

Task<Errno> SessionLifecycle::renew(CallOrigin caller, Rpc::RenewParams::Reader params,
                                    Rpc::RenewResults::Builder results) {
  co_await replicator_.confirm();
  sessions_.current(caller).stalledChain = ChainId(params.getStalledChain());
  results.setActiveMs(cluster_.activeMs());
  results.setLeaseMs(kSessionLeaseMs);
  results.setView(queries_.viewVersion());
  toWire(stamper_.now(), results.initNow());
  results.setIndex(cluster_.moment().index);
  results.setDrop(caches_.watches().lastDrop(caller.session));
  auto log = replicator_.status();
  results.setRoom(!log.full);
  results.setSyncsEverything(log.syncsEverything);
  caches_.watches().renewed(caller.session);
  co_return Errno::OK;
}

Task<Errno> SessionLifecycle::end(CallOrigin caller) {
  auto session = sessions_.find(caller.session);
  if (session == nullptr) co_return Errno::OK;
  if (!session->ending) sessions_.end(sessions_.current(caller).id);
  co_await session->ended.wait();
  co_return Errno::OK;
}

Task<Errno> SessionLifecycle::died(RpcCaller peer, SessionId id) {
  if (!replicator_.leading()) co_return Errno::NOT_LEADER;
  auto session = sessions_.find(id);
  if (session == nullptr || !belongsTo(*session, peer)) co_return Errno::STALE;
  caches_.watches().died(id);
  sessions_.endCacheRight(*session);
  sessions_.evict(id, "its process has died");
  co_await session->ended.wait();
  co_return Errno::OK;
}

}  // namespace dfs
