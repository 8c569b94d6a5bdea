#include "nameserver/access/machines.h"

#include "common/async/retry.h"
#include "common/cluster/versions.h"
#include "common/crypto/invitation.h"
#include "common/net/trust.h"
#include "common/text/split.h"
#include "common/text/time_text.h"
#include "nameserver/meta/subtree.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr const char* kRotationText =
    "; the cluster gets a new key and recovery phrase, since a server may know the old one";
constexpr uint32_t kInvitationSecMax = 366 * 86'400;
constexpr size_t kSubtreePathBytesMax = 4096;
constexpr uint64_t kRecentLeapSec = 3'600;
constexpr uint64_t kListServersMs = 2'000;
constexpr size_t kKeylessShown = 20;

SecurityReply notPrepared() {
  return {Errno::INVAL, "this cluster is open; `dfs security prepare` begins to secure it"};
}

SecurityReply notClosed() {
  return {Errno::INVAL,
          "this cluster still accepts machines without a key; finish with `dfs security on` first"};
}

std::string listOf(const std::vector<std::string>& all) {
  std::string text;
  for (size_t i = 0; i < all.size() && i < kKeylessShown; ++i)
    text += (i == 0 ? "" : ", ") + all[i];
  if (all.size() > kKeylessShown)
    text += " and " + std::to_string(all.size() - kKeylessShown) + " more";
  return text;
}

std::string keysText(const MachineFacts& facts, const std::vector<MachineId>& ids) {
  std::vector<std::string> all;
  all.reserve(ids.size());
  for (auto& id : ids) {
    all.push_back(shortId(id) + " (joined " + isoTime(facts.machines.at(id).joinedSec) +
                  (facts.inUse.contains(id) ? ", in use)" : ", not in use)"));
  }
  return listOf(all);
}

bool isMachineName(const std::string& name) {
  auto allowed = [](unsigned char c) {
    return isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
  };
  return !name.empty() && name.size() <= kMachineNameBytesMax && std::ranges::all_of(name, allowed);
}

std::string whyNotEnrolled(Errno err) {
  const std::string advice = "; get a new one with `dfs invite` on a server";
  switch (err) {
    case Errno::BUSY:
      return "this invitation has been used already" + advice;
    case Errno::TIMED_OUT:
      return "this invitation has expired" + advice;
    case Errno::EXIST:
      return "this invitation has been used already, by a key that is revoked or has other rights" +
             advice;
    case Errno::NO_SPACE:
      return "the cluster lists " + std::to_string(kMachinesMax) +
             " machines, and cannot take more";
    default:
      return "the cluster does not know this invitation: a new cluster key or a restore makes all "
             "invitations void" +
             advice;
  }
}

std::vector<std::string> addressesForJoining(const GroupFacts& group) {
  std::vector<std::string> all;
  for (auto& member : group.configuration.members) {
    for (auto& address : member.addresses) {
      if (!address.starts_with("unix:")) all.push_back(address);
    }
  }
  return callableFromAnywhere(all);
}

}  // namespace

Machines::Machines(Env& env, Queries& queries, Replicator& replicator, Fences& cluster,
                   Sessions& sessions, RosterSync& rosterSync, Group group)
    : env_(env),
      queries_(queries),
      replicator_(replicator),
      cluster_(cluster),
      sessions_(sessions),
      rosterSync_(rosterSync),
      group_(kj::mv(group)) {
  if (env.network.trust() == nullptr) return;
  rosterSync_.update();
  sessions_.evictRevoked();
  listing_ = listServersForever();
}

Machines::~Machines() noexcept(false) {
  listing_ = nullptr;
  calls_.cancel(KJ_EXCEPTION(DISCONNECTED, "this name server no longer leads"));
}

kj::Promise<SecurityReply> Machines::run(RpcCaller caller, Command command) {
  return calls_.wrap<SecurityReply>(inTurn(kj::mv(caller), kj::mv(command)));
}

Task<SecurityReply> Machines::inTurn(RpcCaller caller, Command command) {
  co_await replicator_.confirm();
  auto turn = co_await turn_.alone();
  // A key that was made from the recovery phrase may run no daemon.
  if (caller.overTls && caller.access == Access::SERVER &&
      !queries_.access().machine(caller.machine)) {
    co_await listServer(caller.machine, caller.name.substr(0, kMachineNameBytesMax));
  }
  co_return co_await command(*this);
}

Task<Errno> Machines::commit(AccessChanges changes) {
  auto command = Stamper(env_.clock).own();
  changes.writeTo(command->getRoot<schema::Command>().getDo().initChangeAccess(changes.size()));
  auto outcome = co_await replicator_.propose(kj::mv(command));
  rosterSync_.update();
  cluster_.viewMayHaveChanged();
  sessions_.evictRevoked();
  co_return outcome->getRoot<schema::Outcome>().getErr();
}

MachineFacts Machines::facts() {
  MachineFacts facts{
      queries_.access().machines(), queries_.view(), queries_.sessions(), group_.facts(), {}};
  auto* trust = env_.network.trust();
  for (auto& member : facts.group.configuration.members) {
    bool isSelf = member.id == facts.group.self && trust != nullptr;
    facts.members[member.id] = isSelf ? trust->self() : group_.machineOf(member.id);
    if (facts.group.of(member).reachable) facts.inUse.insert(facts.members[member.id]);
  }
  for (auto& [id, node] : facts.view.nodes) {
    if (node.online) facts.inUse.insert(node.machine);
  }
  for (auto& session : sessions_.reports().status()) {
    if (!session.ending && session.silentMs < kSessionLeaseMs) facts.inUse.insert(session.machine);
  }
  return facts;
}

std::string Machines::currentPhrase() {
  auto authority = queries_.access().authority().value();
  return recoveryPhraseText({authority.subject().cluster, authority.secret});
}

// --- joining ---

Outcome<InodeId> Machines::directoryAt(const std::string& path) {
  auto at = kRootInode;
  for (auto& name : split(path, '/')) {
    auto found = queries_.lookup(at, asBytes(name));
    if (!found.ok()) return found.err();
    if (found->kind != schema::Kind::DIRECTORY) return Errno::NOT_DIR;
    if (queries_.subtree({}).reach(found->ino) != Errno::OK) return Errno::ACCESS;
    at = found->ino;
  }
  return at;
}

Task<SecurityReply> Machines::invite(RpcCaller caller, InviteRequest request) {
  auto authority = queries_.access().authority();
  if (!authority) co_return notPrepared();
  bool converting = queries_.access().record().mode != SecurityMode::CLOSED;
  auto& rights = request.restrictions;
  if (request.count == 0 || request.count > kMachinesMax || request.seconds == 0 ||
      request.seconds > kInvitationSecMax || rights.path.size() > kSubtreePathBytesMax) {
    co_return SecurityReply{Errno::INVAL, "an invitation admits 1 to " +
                                              std::to_string(kMachinesMax) +
                                              " machines, and lasts from a second to a year"};
  }
  rights.subtree = {};
  if (!rights.path.empty()) {
    co_await sessions_
        .recallAllLeases();  // the directory may be known only to the mount that made it (D3)
    auto directory = directoryAt(rights.path);
    if (directory.err() == Errno::ACCESS) {
      co_return SecurityReply{Errno::ACCESS, "/.dfs holds the gateways' tokens; name another path"};
    }
    if (!directory.ok()) {
      co_return SecurityReply{directory.err(),
                              rights.path +
                                  " is not a directory of the cluster; "
                                  "create it first, and name it without symbolic links"};
    }
    rights.subtree = *directory;
  }
  bool isServer = request.role == Role::SERVER;
  if (isServer ? rights.any() : request.role != Role::CLIENT && request.role != Role::RESTRICTED) {
    co_return SecurityReply{Errno::INVAL,
                            "invite a server or a client; only a client can be restricted"};
  }
  if (rights.any() && converting) co_return notClosed();
  auto role = isServer ? Role::SERVER : rights.any() ? Role::RESTRICTED : Role::CLIENT;

  auto issuer = authority->subject();
  Invitation invitation{role,       converting,  issuer.cluster,
                        issuer.key, newSecret(), addressesForJoining(group_.facts())};
  if (invitation.addresses.empty()) {
    co_return SecurityReply{Errno::INVAL,
                            "no name server listens on TCP, so no other machine can join; give one "
                            "an address with `listen` in /etc/dfs/name.toml"};
  }
  auto changes =
      AccessChanges().invite(invitation.id(), role, rights, request.count, request.seconds);
  auto err = co_await commit(kj::mv(changes));
  if (err != Errno::OK) {
    co_return SecurityReply{err,
                            "too many invitations are open; wait for some to expire, or void "
                            "all with `dfs security rotate`"};
  }
  auto text = "admits " + std::to_string(request.count) + " (" + rightsText(role, rights) +
              ") until " + isoTime(nowSec() + request.seconds);
  audit(caller.text() + " created invitation " + shortId(invitation.id()) + ", which " + text);
  co_return SecurityReply{Errno::OK, "the invitation " + text, invitationText(invitation)};
}

Task<SecurityReply> Machines::enroll(RpcCaller caller, std::string secret, std::string publicKey,
                                     std::string name) {
  auto authority = queries_.access().authority();
  if (!authority) co_return notPrepared();
  if (publicKey.size() != kKeyBytes || !isMachineName(name)) {
    co_return SecurityReply{Errno::INVAL,
                            "a machine's name has up to 64 letters, digits, '-', '.' and '_'; "
                            "choose one with --name"};
  }
  auto invitation = fingerprint(secret), id = fingerprint(publicKey);
  auto err = queries_.access().checkEnrollment(invitation, id, nowSec());
  auto listed = queries_.access().machine(id);
  bool isNew = err == Errno::OK && !listed;
  if (err == Errno::EXIST && !listed->revoked) {
    // A machine that has these rights already keeps its key, and spends nothing.
    auto open = queries_.access().invitations();
    auto offer = open.find(invitation);
    if (offer != open.end() && offer->second.isOpen(nowSec()) &&
        offer->second.role == listed->role && offer->second.restrictions == listed->restrictions)
      err = Errno::OK;
  }
  if (isNew && authority->subject().kind == CertificateKind::CONVERTING_AUTHORITY &&
      queries_.access().invitations().at(invitation).role != Role::SERVER &&
      runsServer(facts(), name)) {
    co_return SecurityReply{Errno::ACCESS,
                            name +
                                " runs a name server or a store, and this invitation is for a "
                                "client; use the one for servers"};
  }
  if (isNew) {
    auto changes = AccessChanges().enroll(invitation, id, name);
    err = co_await commit(kj::mv(changes));
  }
  if (err != Errno::OK) {
    auto why = whyNotEnrolled(err);
    if (auto* trust = env_.network.trust()) {
      trust->auditLog().refusal("the join of " + name + " from " + caller.address, why);
    }
    co_return SecurityReply{Errno::ACCESS, why};
  }
  auto machine = queries_.access().machine(id).value();
  if (isNew) {
    audit(name + " (" + shortId(id) + ") joined from " + caller.address + " with invitation " +
          shortId(invitation) + ": " + rightsText(machine.role, machine.restrictions));
  }
  auto kind = machine.role == Role::SERVER ? CertificateKind::SERVER : CertificateKind::CLIENT;
  co_return SecurityReply{.certificates = authority->issue(publicKey, kind, machine.name),
                          .machine = machine};
}

Task<SecurityReply> Machines::rename(RpcCaller caller, std::string name) {
  auto machine = queries_.access().machine(caller.machine);
  if (!machine || !isMachineName(name))
    co_return SecurityReply{Errno::INVAL, "no such name or key"};
  if (machine->name == name) co_return SecurityReply();
  for (auto& [id, other] : queries_.access().machines()) {
    if (!other.revoked && other.name == name)
      co_return SecurityReply{Errno::EXIST, "the key " + shortId(id) + " has the name " + name};
  }
  auto changes = AccessChanges().enroll(machine->invitation, caller.machine, name);
  auto err = co_await commit(kj::mv(changes));
  if (err == Errno::OK) audit(caller.text() + " is now called " + name);
  co_return SecurityReply{err};
}

Task<void> Machines::listServersForever() {
  co_await cluster_.witnessed();
  storesHeard_ = true;
  for (;;) {
    if (queries_.access().record().mode != SecurityMode::OPEN &&
        !unlistedServers(facts()).empty()) {
      auto listed = run({}, [](Machines& self) { return self.listServers(); });
      co_await attempt(kj::mv(listed));
    }
    co_await env_.clock.sleep(kListServersMs);
  }
}

Task<SecurityReply> Machines::listServers() {
  for (auto& [id, host] : unlistedServers(facts())) co_await listServer(id, host);
  co_return SecurityReply();
}

Task<void> Machines::listServer(MachineId id, std::string name) {
  auto changes = AccessChanges().enroll({}, id, name);
  auto err = co_await commit(kj::mv(changes));
  if (err == Errno::OK)
    audit(name + " (" + shortId(id) + ") is listed as a server, by its certificate");
}

// --- revoking ---

Task<SecurityReply> Machines::leave(RpcCaller caller) {
  if (!caller.overTls)
    co_return SecurityReply{Errno::INVAL, "only the holder of a key can retire it"};
  // A client may be a clone. A server's clone is told by its data, and its own mounts use several addresses.
  for (auto& session : sessions_.reports().status()) {
    if (caller.access == Access::SERVER || session.machine != caller.machine || session.ending ||
        session.address == caller.address)
      continue;
    co_return SecurityReply{Errno::BUSY,
                            "it is in use on " + session.host +
                                (session.address.empty() ? "" : " at " + session.address)};
  }
  auto changes = AccessChanges().revoke({caller.machine});
  auto err = co_await commit(kj::mv(changes));
  if (err == Errno::OK) audit(caller.text() + " retired its key");
  co_return SecurityReply{err};
}

Task<SecurityReply> Machines::planRevocation(RpcCaller caller, RevokeRequest request,
                                             MachineId id) {
  auto known = facts();
  auto& machine = known.machines.at(id);
  if (id == caller.machine) {
    co_return SecurityReply{Errno::REFUSED,
                            machine.name + " is this machine; revoke it from another server"};
  }
  auto text = machine.name + " (" + shortId(id) + ", " +
              rightsText(machine.role, machine.restrictions) +
              ") loses all access, and its unsynced writes";
  if (auto last = chainsOnlyOn(known, id)) {
    auto loss = machine.name + " holds the last replica of " + std::to_string(last) + " chains";
    if (!request.force) co_return SecurityReply{Errno::BUSY, loss + ": drain its stores first"};
    text += "; " + loss + ", whose data is unavailable until it joins again";
  }
  for (auto& member : nameServersOn(known, id)) {
    auto answer = co_await group_.remove(member.id, true);
    if (answer.err != Errno::OK) {
      co_return SecurityReply{answer.err == Errno::BUSY ? Errno::REFUSED : answer.err, answer.text};
    }
    text += "; its name server leaves the group";
  }
  if (machine.role == Role::SERVER && !request.keepKey) text += kRotationText;
  co_return SecurityReply{Errno::OK, text};
}

Task<SecurityReply> Machines::revoke(RpcCaller caller, RevokeRequest request) {
  auto mode = queries_.access().record().mode;
  if (mode == SecurityMode::OPEN) co_return notPrepared();
  auto ids = machinesCalled(facts(), request.machine);
  if (ids.size() != 1) {
    co_return SecurityReply{
        ids.empty() ? Errno::NO_ENT : Errno::INVAL,
        ids.empty() ? "there is no machine " + request.machine + "; `dfs machine ls` lists them"
                    : "several machines are called " + request.machine +
                          "; name one by its id: " + keysText(facts(), ids)};
  }
  auto id = ids[0];
  auto machine = queries_.access().machine(id).value();
  // While it is being converted, closing the cluster will rotate.
  bool rotates = machine.role == Role::SERVER && !request.keepKey && mode == SecurityMode::CLOSED;
  if (machine.revoked) {
    // The answer is often lost with the connections that a rotation ends. But there was none if the
    // machine retired its own key, or was revoked with keepKey.
    auto text = machine.name + " (" + shortId(id) + ") is revoked";
    if (rotates && machine.revokedUnder == queries_.access().authority().value().subject().key) {
      text += kRotationText;
      if (!request.planOnly) co_await rotate(caller);
    }
    co_await cluster_.settled(queries_.viewVersion());
    co_return SecurityReply{Errno::OK, text, rotates && !request.planOnly ? currentPhrase() : ""};
  }
  auto reply = co_await planRevocation(caller, request, id);
  if (reply.err != Errno::OK || request.planOnly) co_return reply;
  for (auto& member : nameServersOn(facts(), id)) {
    auto answer = co_await group_.remove(member.id, false);
    if (answer.err != Errno::OK) co_return SecurityReply{answer.err, answer.text};
  }
  if (rotates) co_await listServers();  // their certificates are about to become void
  auto changes = AccessChanges().revoke({id});
  if (rotates) changes.setAuthority(queries_.access().authority().value().rotated());
  reply.err = co_await commit(kj::mv(changes));
  audit(caller.text() + " revoked a machine: " + reply.text);
  if (rotates) reply.value = currentPhrase();
  co_await sessions_.revokedEnded();
  co_await cluster_.settled(queries_.viewVersion());
  co_return reply;
}

Task<SecurityReply> Machines::mergeRevoked(RpcCaller store, std::vector<MachineId> revoked) {
  auto changes = AccessChanges().revoke(revoked);
  auto err = co_await commit(kj::mv(changes));
  if (err != Errno::OK) co_return SecurityReply{err};
  for (auto& id : revoked) {
    audit(store.text() + " reported that " + shortId(id) +
          " was revoked after the restored backup");
  }
  co_return SecurityReply();
}

bool Machines::awaitsRevocations(const RpcCaller& caller) {
  if (storesHeard_ || !caller.overTls || caller.machine == env_.network.trust()->self())
    return false;
  auto leap = queries_.lastLeap();
  return leap.number != 0 && static_cast<uint64_t>(nowSec()) < leap.ms / 1000 + kRecentLeapSec;
}

// --- the cluster's key ---

Task<SecurityReply> Machines::status() {
  auto known = facts();
  for (auto& [id, machine] : known.machines) {
    auto& rights = machine.restrictions;
    if (!rights.subtree) continue;
    auto paths = queries_.paths(rights.subtree);
    rights.path = paths.ok() && !paths->empty() ? paths->front() : rights.path + " (deleted)";
  }
  co_return SecurityReply{.value = securityJson(known, queries_.access(), nowSec())};
}

Task<SecurityReply> Machines::prepare(RpcCaller caller) {
  if (auto mode = queries_.access().record().mode; mode != SecurityMode::OPEN) {
    co_return SecurityReply{Errno::OK, mode == SecurityMode::CLOSED
                                           ? "the cluster is secure already"
                                           : "the cluster is prepared already"};
  }
  auto group = group_.facts();
  auto unreachable = [&](auto& member) { return !group.of(member).reachable; };
  if (std::ranges::any_of(group.configuration.members, unreachable)) {
    co_return SecurityReply{
        Errno::BUSY, "a name server is unreachable; `dfs group ls` shows which. Start it first"};
  }
  auto authority = Authority::create(KJ_ASSERT_NONNULL(queries_.cluster()).uuid, newSecret(),
                                     CertificateKind::CONVERTING_AUTHORITY);
  auto changes = AccessChanges().setAuthority(authority).setToken(newToken());
  auto err = co_await commit(kj::mv(changes));
  audit(caller.text() + " began the conversion to a secure cluster");
  co_return SecurityReply{err,
                          "the cluster accepts keys now, and stays open until `dfs security on`"};
}

Task<SecurityReply> Machines::close(RpcCaller caller, bool force) {
  auto authority = queries_.access().authority();
  if (!authority) co_return notPrepared();
  if (queries_.access().record().mode != SecurityMode::CLOSED) {
    auto keyless = keylessOf(facts());
    auto blocking = keyless.nameServers;
    if (!force) blocking.insert(blocking.end(), keyless.others.begin(), keyless.others.end());
    if (caller.access != Access::SERVER) blocking.emplace_back("this machine");
    if (!blocking.empty()) {
      co_return SecurityReply{
          Errno::BUSY,
          "these have not connected with a key, and would be shut out: " + listOf(blocking) +
              ". Run `dfs join INVITATION` on their machines, with the current "
              "version of DFS running there"};
    }
    auto changes = AccessChanges().close();
    co_await commit(kj::mv(changes));
    audit(caller.text() + " closed the cluster" +
          (keyless.others.empty() ? "" : ", shutting out " + listOf(keyless.others)));
    co_await kj::evalLast([]() {});  // the plain connections are cut before the new secret travels
  }
  if (authority->subject().kind == CertificateKind::CONVERTING_AUTHORITY) co_await rotate(caller);
  co_return SecurityReply{Errno::OK, "the cluster accepts only machines with a key",
                          currentPhrase()};
}

Task<SecurityReply> Machines::rotate(RpcCaller caller) {
  auto authority = queries_.access().authority();
  if (!authority) co_return notPrepared();
  if (queries_.access().record().mode != SecurityMode::CLOSED) co_return notClosed();
  co_await listServers();  // their certificates are about to become void
  auto next = authority->rotated();
  auto changes = AccessChanges().setAuthority(next);
  // Anybody could read the token during the conversion.
  if (authority->subject().kind == CertificateKind::CONVERTING_AUTHORITY)
    changes.setToken(newToken());
  auto err = co_await commit(kj::mv(changes));
  audit(caller.text() + " rotated the cluster key to " + shortId(next.subject().key));
  co_return SecurityReply{err, "the cluster has a new key; open invitations are void",
                          currentPhrase()};
}

Task<SecurityReply> Machines::phrase(RpcCaller caller) {
  if (!queries_.access().authority()) co_return notPrepared();
  if (queries_.access().record().mode != SecurityMode::CLOSED) co_return notClosed();
  audit(caller.text() + " read the recovery phrase");
  co_return SecurityReply{.value = currentPhrase()};
}

Task<SecurityReply> Machines::token(RpcCaller caller, bool renew) {
  if (!queries_.access().authority()) co_return notPrepared();
  if (renew) {
    auto changes = AccessChanges().setToken(newToken());
    co_await commit(kj::mv(changes));
  }
  audit(caller.text() + (renew ? " replaced" : " read") + " the status token");
  co_return SecurityReply{.value = queries_.access().secrets().token};
}

}  // namespace dfs
