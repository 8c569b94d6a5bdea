#include "tools/setup/preflight.h"

#include "common/cluster/cluster_source.h"
#include "common/host/key_directory.h"
#include "common/host/launch.h"
#include "common/host/mount_note.h"
#include "common/net/access.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/storage/clone_mark.h"
#include "tools/setup/checks.h"
#include "tools/setup/host.h"

#include <filesystem>

namespace dfs {
namespace {

constexpr uint32_t kDeathNoticedMs = 4'000;  // a daemon that has just died is listed as online
constexpr uint32_t kNewKeyWorksMs = 2'000;

}  // namespace

void refuseForeign(const std::string& what) {
  failCommand(kExitUnsafe, what +
                               " belongs to another cluster. Move it away if that one is no "
                               "longer needed");
}

void refuseIfClone(Probe& probe, const std::vector<std::string>& cluster, const Daemon& daemon) {
  if (!daemon.hasData() || !daemon.config.exists()) return;
  auto isItself = [&]() {
    auto report = probe.askCluster(cluster).value_or(ClusterReport());
    if (daemon.isNameServer()) {
      // A clone that runs finds that out by itself.
      auto runs = [&](auto& one) { return one.online && one.name == daemon.name(); };
      return daemon.dataInUse() || findListed(report.nameServers, runs) == nullptr;
    }
    auto uuid = probe.identityOfStore(daemon.data()).store;
    auto runs = [uuid](auto& one) { return one.online && one.uuid == uuid; };
    return findListed(report.stores, runs) == nullptr || probe.storeServes(daemon.localAddress());
  };
  if (!std::filesystem::exists(daemon.data() + "/" + kCloneMark) &&
      waitUntil(kDeathNoticedMs, isItself))
    return;
  failCommand(
      kExitUnsafe,
      "this machine is a clone of " + daemon.name() +
          ". To make it a machine of its own, check that the cluster is healthy without it; "
          "then stop dfs-nameserver and each dfs-storaged here, delete their data directories "
          "and /etc/dfs, and join with a new invitation");
}

void Preflight::checkMachine(std::optional<ClusterReport> given) {
  given_ = kj::mv(given);
  checkPlaces(machine_);
  for (auto& keys : KeyDirectory().load()) earlierKeys_.push_back(keys.cluster);
  if (request_.joinsByHost()) checkGivenHost();
  if (!request_.noNameServer && (request_.isInit() || nameServer_.hasData())) checkOwnNameServer();
  bool mayBeClone = given_ ? given_->serving : request_.invitation.has_value();
  if (mayBeClone && !request_.noNameServer) refuseIfClone(probe_, request_.join, nameServer_);
  for (auto& store : machine_.stores) {
    checkDaemon(store);
    if (!store.hasData()) checkNewData(store);
    if (given_) checkStoreBelongs(store, given_->cluster);
    if (mayBeClone) refuseIfClone(probe_, request_.join, store);
  }
  if (request_.invitation) checkInvited(request_.invitation->cluster);
  if (machine_.mountPoint.empty()) return;
  checkMountable(machine_.mountPoint);
  services_.checkMountPoint(machine_.mountPoint);
  if (request_.isInit() && !nameServer_.config.exists() && isServedMount(machine_.mountPoint)) {
    refuseMounted();
  }
}

void Preflight::checkInvited(const Uuid& cluster) {
  auto isForeign = [&](const std::vector<std::string>& addresses) {
    auto other = addresses.empty() ? std::nullopt : probe_.askCluster(addresses);
    return other && other->cluster && other->cluster != cluster;
  };
  for (auto& store : machine_.stores) checkStoreBelongs(store, cluster);
  if (!request_.noNameServer && nameServer_.hasData() && isForeign({nameServer_.localAddress()})) {
    refuseForeign(nameServer_.data());
  }
  if (isForeign(machine_.client.list("nameserver"))) refuseForeign(machine_.client.path());
  if ((request_.withNameServer || request_.tieBreaker) && !nameServer_.hasData()) {
    checkNewData(nameServer_);
    checkDaemon(nameServer_);
  }
  if (machine_.mountPoint.empty() || !isServedMount(machine_.mountPoint)) return;
  if (isForeign(mountNoteOf(machine_.mountPoint).orDefault(MountNote()).nameservers))
    refuseMounted();
}

void Preflight::askGivenHost() {
  waitUntil(kNewKeyWorksMs, [this]() {
    given_ = probe_.askCluster(request_.join);
    return given_ || isRevocation(probe_.lastError());
  });
  checkGivenHost();
}

void Preflight::checkGivenHost() {
  if (!given_) refusal_ = probe_.lastError();
  if (isRevocation(refusal_)) throwIfDenied();
  auto setUp = [](const Daemon& daemon) { return daemon.config.exists() && daemon.hasData(); };
  if (given_ || setUp(nameServer_) ||
      std::any_of(machine_.stores.begin(), machine_.stores.end(), setUp)) {
    return;
  }
  throwIfDenied();
  failCommand(kExitUnreachable,
              "no name server answers at " + joined(request_.join) + " (" + probe_.lastError() +
                  "). Check the name, run `dfs init` there first, and open that port "
                  "in its firewall");
}

void Preflight::throwIfDenied() const {
  for (auto& why : {refusal_, probe_.lastError()}) {
    if (isDenial(why)) failCommand(kExitDenied, firstDenialIn(why));
  }
}

void Preflight::checkOwnNameServer() {
  if (!nameServer_.hasData()) {
    refuseSecondCluster();
    checkNewData(nameServer_);
  } else if (!nameServer_.config.exists() && request_.nameData.empty() &&
             request_.embedded.empty()) {
    failCommand(kExitUnsafe,
                nameServer_.data() +
                    " holds the metadata of a cluster that this machine is not set "
                    "up for. To use it, name it with --name-data; otherwise move it away");
  }
  checkDaemon(nameServer_);
}

void Preflight::refuseSecondCluster() {
  if (nameServer_.config.exists()) {
    failCommand(kExitUnsafe,
                nameServer_.config.path() + " exists, but " + nameServer_.data() +
                    " holds no metadata. Is its disk mounted? If the disk is lost, run `dfs "
                    "join` with another name server, or `dfs load` if there is none. To create "
                    "a new cluster, remove the files in /etc/dfs first");
  }
  std::string sign;
  ConfigFile store("store", "store");
  if (store.exists()) sign = store.path();
  if (!machine_.client.list("nameserver").empty()) sign = machine_.client.path();
  for (auto& one : machine_.stores) {
    if (one.hasData()) sign = one.data();
  }
  if (!sign.empty()) {
    failCommand(kExitUnsafe, "this machine belongs to a cluster already (" + sign +
                                 "). `dfs join HOST` starts its part of that one");
  }
  KeyDirectory directory;
  for (auto& keys : directory.load()) {
    if (std::ranges::count(keys.addresses, nameServer_.publicAddress()) == 0) continue;
    failCommand(kExitUnsafe,
                "this machine has the key of a secure cluster whose name server was here. "
                "Run `dfs join` or `dfs load` to bring it back; if that cluster is gone, remove " +
                    directory.pathOf(keys.cluster));
  }
}

void Preflight::checkDaemon(const Daemon& daemon) {
  services_.checkInstalled(daemon);
  if (!daemon.config.exists() && daemon.dataInUse()) {
    failCommand(kExitUnsafe, daemon.data() +
                                 " is in use by a daemon that /etc/dfs does not describe. Stop "
                                 "it first; an embedded cluster stops with `dfs umount`");
  }
  if (services_.runs(daemon)) return;
  for (auto& address : daemon.listen()) probe_.checkPortFree(address);
  auto http = daemon.config.get("http", daemon.isNameServer() ? "127.0.0.1:7480" : "");
  if (!http.empty()) probe_.checkPortFree(http);
  if (!daemon.config.exists()) probe_.checkOwnAddress(daemon.listen()[0], daemon.publicAddress());
}

void Preflight::checkStoreBelongs(const Daemon& store, const Uuid& cluster) {
  auto its = probe_.identityOfStore(store.data()).cluster;
  if (its && its != cluster) refuseForeign(store.data());
  hasOwnData_ = hasOwnData_ || (its && store.config.exists());
}

void Preflight::checkCluster(bool joins, bool hasNameServer) {
  hasOwnData_ = hasOwnData_ || hasNameServer || earlierKeys_ == std::vector{cluster_->cluster};
  for (auto& store : machine_.stores) checkStoreBelongs(store, cluster_->cluster);
  checkAddresses(machine_.client);
  for (auto& store : machine_.stores) checkAddresses(store.config);
  if (!machine_.mountPoint.empty()) checkMountedCluster();
  bool adds = joins;
  if (joins) checkNewMember(hasNameServer);
  for (auto& store : machine_.stores) {
    if (store.hasData()) continue;
    checkNewStore(store);
    adds = true;
  }
  if (request_.isInit() || !(adds || !machine_.client.exists())) return;
  std::string fault;
  auto allReached = [&]() { return (fault = firstUnreachable()).empty() || !cluster_.refresh(); };
  if (waitUntil(kDeathNoticedMs, allReached)) return;
  failCommand(kExitUnreachable,
              "this machine cannot connect to " + fault +
                  ". Check the firewall there, and `listen` and `advertise` in its settings");
}

void Preflight::checkAddresses(const ConfigFile& config) {
  // Settings whose name servers are all silent are replaced, if something shows that they are this cluster's.
  auto addresses = config.list("nameserver");
  if (addresses.empty()) return;
  auto known = cluster_.memberAddresses();
  auto isKnown = [&](auto& address) { return std::count(known.begin(), known.end(), address); };
  bool isListed = std::any_of(addresses.begin(), addresses.end(), isKnown);
  if (isListed && !hasOwnData_) return;  // otherwise the list may not have caught up with a move
  auto other = probe_.askCluster(addresses);
  if (other && other->cluster != cluster_->cluster) refuseForeign(config.path());
  if (!other && !hasOwnData_) {
    failCommand(kExitUnsafe,
                config.path() +
                    " belongs to another cluster, or to this one before it moved. Move "
                    "it away if it is no longer needed");
  }
  if (!other) outdated_.push_back(config.path());
}

bool Preflight::isOutdated(const ConfigFile& config) const {
  return std::count(outdated_.begin(), outdated_.end(), config.path()) > 0;
}

void Preflight::checkMountedCluster() {
  if (!isServedMount(machine_.mountPoint)) return;
  auto note = mountNoteOf(machine_.mountPoint);
  KJ_IF_MAYBE(found, note) {
    auto other = probe_.askCluster(found->nameservers);
    if (other ? other->cluster == cluster_->cluster : machine_.client.exists()) return;
  }
  refuseMounted();
}

void Preflight::checkNameFree(const std::string& kind,
                              const std::function<const ListedDaemon*()>& namesake) {
  auto isFree = [&]() { return namesake() == nullptr || !namesake()->online; };
  if (isFree() || waitUntil(kDeathNoticedMs, [&]() { return cluster_.refresh() && isFree(); }))
    return;
  failCommand(kExitUnsafe, "the cluster has a running " + kind + " " + namesake()->name +
                               " already; give " +
                               (request_.onlyStores ? "the new one" : "this machine") +
                               " another name with --name");
}

void Preflight::checkNewMember(bool leftOut) {
  checkNameFree("name server", [this]() { return cluster_.memberLike(nameServer_); });
  if (leftOut) return;
  checkNewData(nameServer_);
  checkDaemon(nameServer_);
}

void Preflight::checkNewStore(const Daemon& store) {
  auto named = [&](auto& one) { return one.name == store.name() && !one.lost; };
  checkNameFree("store", [&]() { return findListed(cluster_->stores, named); });
  bool told = request_.newStore || std::filesystem::exists(store.data() + "/" + kNewStoreWord);
  auto any = [&](auto& one) { return one.name == store.name(); };
  if (findListed(cluster_->stores, any) != nullptr && !told) {
    failCommand(kExitUnsafe, "the cluster knows a " + store.title() + ", but " + store.data() +
                                 " is empty. Mount its disk and repeat the command; if the disk "
                                 "is lost, add --new-store");
  }
}

std::string Preflight::firstUnreachable() {
  for (auto* list : {&cluster_->nameServers, &cluster_->stores}) {
    for (auto& one : *list) {
      if (!one.online || probe_.canCall(one.addresses)) continue;
      return (list == &cluster_->stores ? "store " : "name server ") + one.name + " at " +
             joined(one.addresses) + " (" + probe_.lastError() + ")";
    }
  }
  return "";
}

void Preflight::refuseMounted() {
  failCommand(kExitUnsafe,
              "another cluster is mounted at " + machine_.mountPoint +
                  ". Run `dfs umount` first, or choose another directory with --mount" +
                  (request_.isInit() ? ". `dfs init --embedded DIR` keeps the files of an "
                                       "embedded cluster"
                                     : ""));
}

}  // namespace dfs
