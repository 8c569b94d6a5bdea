#include "tools/security/machine_key.h"

#include "common/async/retry.h"
#include "common/cluster/enrollment.h"
#include "common/host/own_address.h"
#include "common/net/secure_network.h"
#include "common/net/trust.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tools/security/security_client.h"
#include "tools/status/security_text.h"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kEnrollMs = 20'000;
constexpr uint64_t kTryKeyMs = 5'000;
constexpr uint64_t kSwitchMs = 3'000;  // until running programs have noticed a new key

class EnvWithKey {
  // Shows one key, whatever the key directory holds, and stores nothing.
 public:
  EnvWithKey(Env& host, Network& plain, const MachineKeys& keys)
      : network_(newSecureNetwork(plain, host.clock, kj::Own<KeyStore>(), {keys})),
        env{host.clock, host.random, *network_, host.disk} {
    network_->trust()->useCluster(keys.cluster);
  }

 private:
  kj::Own<Network> network_;

 public:
  Env env;
};

std::string keyId(const MachineKeys& keys) {
  return shortId(machineOf(keys.privateKey));
}

MachineKey::Result kept(const MachineKeys& keys, const std::string& remark = "") {
  return {keys, false, "this machine has its key already (" + keyId(keys) + ")" + remark};
}

}  // namespace

std::string defaultMachineName() {
  auto name = hostName();
  if (geteuid() != 0) {
    auto* user = getpwuid(geteuid());
    name.insert(0, (user != nullptr ? user->pw_name : std::to_string(geteuid())) + ".");
  }
  auto isRefused = [](unsigned char c) { return isalnum(c) == 0 && c != '.' && c != '_'; };
  std::ranges::replace_if(name, isRefused, '-');
  return name.substr(0, kMachineNameBytesMax);
}

std::string nameOfKey(const MachineKeys& keys) {
  return leafOf(keys.certificates).value_or(Subject()).name;
}

std::string revokeUnlessClone(const MachineKeys& keys) {
  return "Unless this machine is a clone, run `dfs machine revoke " + keyId(keys) + "` on a server";
}

MachineKey::MachineKey(kj::AsyncIoContext& io, Env& env)
    : io_(io), env_(env), plain_(newRealNetwork(io)) {}

MachineKey::Verdict MachineKey::tryKey(const MachineKeys& keys,
                                       const std::vector<std::string>& nameservers) {
  if (nameservers.empty()) return Verdict::UNREACHABLE;
  io_.waitScope.poll();
  EnvWithKey with(env_, *plain_, keys);
  LeaderLink link(with.env, nameservers);
  auto failure = kj::runCatchingExceptions([&]() {
    kj::Promise<capnp::Capability::Client> reached = link.reach(0);
    withTimeout(env_, kTryKeyMs, kj::mv(reached)).wait(io_.waitScope);
  });
  if (failure == nullptr) return Verdict::ACCEPTED;
  return isDenial(link.lastError()) ? Verdict::DENIED : Verdict::UNREACHABLE;
}

MachineKey::Result MachineKey::join(const Invitation& invitation, const std::string& name,
                                    bool replaces,
                                    const std::function<void(bool)>& beforeReplacing) {
  auto old = directory_.find(invitation.cluster);
  if (old && old->invitation == invitation.id()) return kept(*old);
  auto verdict = old ? tryKey(*old, invitation.addresses) : Verdict::DENIED;
  bool works = verdict == Verdict::ACCEPTED;
  bool isServer = works && old->role == Role::SERVER;
  if (isServer && invitation.role != Role::SERVER) {
    // During a conversion a server may well be given both lines.
    if (invitation.converting) return kept(*old, "; a server needs no client key");
    failCommand(kExitDenied,
                "this machine is a server of the cluster, and the invitation is for a client. To "
                "make it a client, run `dfs machine revoke " +
                    keyId(*old) + "` on another server first");
  }

  if (isServer && !replaces) return kept(*old, "; the invitation is not needed");

  auto enrollKey = [&](const std::string& key) {
    Env plain{env_.clock, env_.random, *plain_, env_.disk};
    io_.waitScope.poll();
    return enroll(plain, invitation, key, name, kEnrollMs).wait(io_.waitScope);
  };
  bool isAnothers = verdict != Verdict::DENIED && nameOfKey(*old) != name;
  if (verdict != Verdict::DENIED && old->role == invitation.role && !isAnothers && !replaces) {
    auto same = enrollKey(old->privateKey);
    if (same.err == Errno::OK) return kept(*old, ", with these rights");
    if (same.err != Errno::ACCESS) SecurityAnswer{same.err, same.why}.orFail();
  }
  auto result = enrollKey(directory_.pendingKey(invitation.cluster, invitation.id()));
  SecurityAnswer{result.err, result.why}.orFail();

  if (old && beforeReplacing) beforeReplacing(works);
  auto limits = restrictionsText(result.restrictions);
  std::string role = result.keys.role == Role::SERVER ? "a server" : "a client";
  auto joined =
      install(kj::mv(result.keys), isAnothers ? std::nullopt : old,
              name + " has joined as " + role + (limits.empty() ? "" : " (" + limits + ")"),
              invitation.addresses);
  if (isAnothers) {
    joined.text += "; the previous key is that of " + nameOfKey(*old) + " and stays valid. " +
                   revokeUnlessClone(*old);
  }
  return joined;
}

MachineKey::Result MachineKey::recover(const RecoveryPhrase& phrase,
                                       std::vector<std::string> nameservers,
                                       const std::string& name, bool force) {
  auto old = directory_.find(phrase.cluster);
  if (old && nameservers.empty()) nameservers = old->addresses;
  if (old && old->role == Role::SERVER && tryKey(*old, nameservers) == Verdict::ACCEPTED) {
    return kept(*old, ", and it works");
  }
  auto keys = issueServerKeys(Authority::create(phrase.cluster, phrase.secret), name);
  auto verdict = tryKey(keys, nameservers);
  if (verdict == Verdict::DENIED) {
    failCommand(kExitDenied,
                "the cluster does not accept this recovery phrase: it is another cluster's, or a "
                "rotation has replaced it. Use the latest one, or join with a new invitation");
  }
  if (verdict == Verdict::ACCEPTED) {
    keys.addresses = nameservers;
    EnvWithKey with(env_, *plain_, keys);
    SecurityClient security(with.env, io_.waitScope, nameservers);
    // Its first call lists the key. Without a leader, a later one will.
    (void)kj::runCatchingExceptions([&]() { security.status(); });
    return install(kj::mv(keys), kj::mv(old), name + " is a server again", nameservers);
  }
  if (old && old->role == Role::SERVER && old->authority == keys.authority && !force) {
    return kept(*old, ", which matches the phrase");
  }
  if (old && !force) {
    failCommand(kExitUnsafe,
                "this machine has a key, and no name server answers to confirm the phrase; name "
                "one with --nameserver, or replace the key with --force");
  }
  if (old) keys.addresses = old->addresses;
  return install(kj::mv(keys), std::nullopt,
                 "no name server answers, so the phrase is unconfirmed. " + name + " is a server",
                 nameservers);
}

MachineKey::Result MachineKey::install(MachineKeys keys, std::optional<MachineKeys> old,
                                       std::string description,
                                       const std::vector<std::string>& nameservers) {
  directory_.save(keys);
  env_.network.trust()->reload();
  description += "; its key " + keyId(keys) + " is in " + directory_.pathOf(keys.cluster);
  if (old) description += "; " + retire(kj::mv(*old), keys, nameservers);
  return {kj::mv(keys), true, kj::mv(description)};
}

std::string MachineKey::retire(MachineKeys old, const MachineKeys& successor,
                               const std::vector<std::string>& nameservers) {
  old.authority = successor.authority;  // it may have missed a restore with a new one
  EnvWithKey with(env_, *plain_, old);
  SecurityClient security(with.env, io_.waitScope, nameservers);
  if (old.role == Role::SERVER) security.pause(kSwitchMs);
  SecurityAnswer answer;
  auto failure = kj::runCatchingExceptions([&]() { (answer = security.leave()).orFail(); });
  auto what = "the previous key " + keyId(old);
  if (answer.err == Errno::BUSY)
    return what + " stays valid: " + answer.text + ". " + revokeUnlessClone(old);
  KJ_IF_MAYBE(e, failure) {
    if (isDenial(e->getDescription().cStr())) return what + " is no longer valid";
    return what + " is still valid (" + sentenceOfFailure(*e) + "): run `dfs machine revoke " +
           keyId(old) + "` on a server";
  }
  return what + " is no longer valid";
}

}  // namespace dfs
