#include "tools/setup/setup.h"

#include "common/address.h"
#include "common/cluster_source.h"
#include "common/config.h"
#include "common/launch.h"
#include "common/mount_note.h"
#include "common/mounts.h"
#include "common/name_text.h"
#include "common/split.h"
#include "common/whole_file.h"
#include "tools/dev/command_failure.h"
#include "tools/setup/checks.h"
#include "tools/setup/host.h"
#include "tools/setup/probe.h"
#include "tools/setup/services.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <iostream>

namespace dfs {
namespace {

constexpr size_t kMembersWanted = 3;
constexpr uint32_t kLeaderWaitMs = 15'000;  // covers the start of a restored name server (N6)
constexpr uint32_t kDaemonWaitMs = 60'000;  // without progress
constexpr uint32_t kCallWaitMs = 10'000;    // until the cluster calls a new daemon
constexpr uint32_t kDeathNoticedMs = 4'000;
constexpr uint32_t kPromotionWaitMs = 10'000;

void say(const std::string& line) {
  std::cout << shown(line) << std::endl;
}

std::string counted(size_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

template <typename Predicate>
const ListedDaemon* findListed(const std::vector<ListedDaemon>& all, Predicate predicate) {
  auto found = std::find_if(all.begin(), all.end(), predicate);
  return found == all.end() ? nullptr : &*found;
}

uint64_t bytesBelow(const std::string& directory) {
  uint64_t bytes = 0;
  std::error_code changing;
  std::filesystem::recursive_directory_iterator entry(directory, changing);
  for (; !changing && entry != end(entry); entry.increment(changing))
    bytes += sizeOf(entry->path());
  return bytes;
}

class Setup {
 public:
  explicit Setup(const SetupRequest& request)
      : request_(request),
        services_(newServices(request.noSystemd)),
        machine_(request, !services_->isSystemd()),
        nameServer_(machine_.nameServer) {}

  void run() {
    checkMachine();
    if (isInit() && !nameServer_.hasData()) createCluster();
    if (nameServer_.hasData() && !request_.noNameServer) resumeNameServer();
    findLeader();

    bool leftOut = own_ && ownMember() == nullptr;
    bool joins = (!own_ || leftOut) && wantsNameServer();
    checkCluster(joins, leftOut);
    if (leftOut) retireNameServer(joins);
    if (joins) joinGroup();
    if (own_) services_->startAtBoot(nameServer_, true, rollback_);
    writeAddresses(machine_.client);
    if (!machine_.mountPoint.empty()) mount();
    // Last, because data moves to a store as soon as it has registered.
    for (auto& store : machine_.stores) startStore(store);
    throwIfInterrupted();
    summarize();
  }

  std::string undo() { return rollback_.run(); }

 private:
  bool isInit() const { return request_.join.empty(); }

  // Checks.

  void checkMachine() {
    checkPlaces(machine_);
    if (!isInit()) askGivenHost();
    if (!request_.noNameServer && (isInit() || nameServer_.hasData())) checkOwnNameServer();
    for (auto& store : machine_.stores) {
      checkDaemon(store);
      if (!store.hasData()) checkNewData(store);
      if (given_) checkStoreBelongs(store, given_->cluster);
    }
    if (machine_.mountPoint.empty()) return;
    checkMountable(machine_.mountPoint);
    services_->checkMountPoint(machine_.mountPoint);
    if (isInit() && !nameServer_.config.exists() && isServedMount(machine_.mountPoint)) {
      refuseMounted();
    }
  }

  void askGivenHost() {
    given_ = probe_.askCluster(request_.join);
    auto setUp = [](const Daemon& daemon) { return daemon.config.exists() && daemon.hasData(); };
    if (given_ || setUp(nameServer_) ||
        std::any_of(machine_.stores.begin(), machine_.stores.end(), setUp)) {
      return;
    }
    failCommand(kExitUnreachable, "no name server answers at " + joined(request_.join) + " (" +
                                      probe_.lastError() +
                                      "). Run `dfs init --open` there first, and open that port "
                                      "in its firewall");
  }

  void checkOwnNameServer() {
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

  void refuseSecondCluster() {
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
    if (sign.empty()) return;
    failCommand(kExitUnsafe, "this machine belongs to a cluster already (" + sign +
                                 "). `dfs join HOST` starts its part of that one");
  }

  void checkDaemon(const Daemon& daemon) {
    services_->checkInstalled(daemon);
    if (!daemon.config.exists() && daemon.dataInUse()) {
      failCommand(kExitUnsafe, daemon.data() +
                                   " is in use by a daemon that /etc/dfs does not describe. Stop "
                                   "it first; an embedded cluster stops with `dfs umount`");
    }
    if (services_->runs(daemon)) return;
    for (auto& address : daemon.listen()) probe_.checkPortFree(address);
    auto http = daemon.config.get("http", daemon.isNameServer() ? "127.0.0.1:7480" : "");
    if (!http.empty()) probe_.checkPortFree(http);
    if (!daemon.config.exists()) probe_.checkOwnAddress(daemon.listen()[0], daemon.publicAddress());
  }

  void checkStoreBelongs(const Daemon& store, const Uuid& cluster) {
    auto its = probe_.identityOfStore(store.data()).cluster;
    if (its && its != cluster) refuseForeign(store.data());
    hasOwnData_ = hasOwnData_ || (its && store.config.exists());
  }

  void checkCluster(bool joins, bool leftOut) {
    for (auto& store : machine_.stores) checkStoreBelongs(store, cluster_.cluster);
    checkAddresses(machine_.client);
    for (auto& store : machine_.stores) checkAddresses(store.config);
    if (!machine_.mountPoint.empty()) checkMountedCluster();
    bool adds = joins;
    if (joins) checkNewMember(leftOut);
    for (auto& store : machine_.stores) {
      if (store.hasData()) continue;
      checkNewStore(store);
      adds = true;
    }
    if (isInit() || !(adds || !machine_.client.exists())) return;
    std::string fault;
    // One that has just died is listed as online for a moment.
    auto allReached = [&]() { return (fault = firstUnreachable()).empty() || !refresh(); };
    if (waitUntil(kDeathNoticedMs, allReached)) return;
    failCommand(kExitUnreachable,
                "this machine cannot call " + fault +
                    ". Check the firewall there, and `listen` and `advertise` in its settings");
  }

  void checkAddresses(const ConfigFile& config) {
    // Settings whose name servers are all silent are replaced, if something shows that they are this cluster's.
    auto addresses = config.list("nameserver");
    if (addresses.empty()) return;
    auto known = memberAddresses();
    auto isKnown = [&](auto& address) { return std::count(known.begin(), known.end(), address); };
    if (std::any_of(addresses.begin(), addresses.end(), isKnown)) return;
    auto other = probe_.askCluster(addresses);
    if (other ? other->cluster != cluster_.cluster : !hasOwnData_) refuseForeign(config.path());
    if (!other) outdated_.push_back(config.path());
  }

  void checkMountedCluster() {
    if (!isServedMount(machine_.mountPoint)) return;
    auto note = mountNoteOf(machine_.mountPoint);
    KJ_IF_MAYBE(found, note) {
      auto other = probe_.askCluster(found->nameservers);
      if (other ? other->cluster == cluster_.cluster : machine_.client.exists()) return;
    }
    refuseMounted();
  }

  void checkNewMember(bool leftOut) {
    if (cluster_.older) {
      failCommand(kExitFailed,
                  "the cluster's name server is too old to form a group. Upgrade and restart it "
                  "first, or pass --no-nameserver");
    }
    auto* namesake = formerMember();
    if (namesake != nullptr && namesake->online) refuseName("name server " + namesake->name);
    if (leftOut) return;
    checkNewData(nameServer_);
    checkDaemon(nameServer_);
  }

  void checkNewStore(const Daemon& store) {
    auto named = [&](auto& one) { return one.name == store.name() && !one.lost; };
    auto* namesake = findListed(cluster_.stores, named);
    if (namesake != nullptr && namesake->online) refuseName(store.title());
    bool told = request_.newStore || std::filesystem::exists(store.data() + "/" + kNewStoreWord);
    auto any = [&](auto& one) { return one.name == store.name(); };
    if (findListed(cluster_.stores, any) != nullptr && !told) {
      failCommand(kExitUnsafe, "the cluster knows a " + store.title() + ", but " + store.data() +
                                   " is empty. Mount its disk and repeat the command; if the disk "
                                   "is lost, add --new-store");
    }
  }

  std::string firstUnreachable() {
    for (auto* list : {&cluster_.nameServers, &cluster_.stores}) {
      for (auto& one : *list) {
        if (!one.online || probe_.canCall(one.addresses)) continue;
        return (list == &cluster_.stores ? "store " : "name server ") + one.name + " at " +
               joined(one.addresses) + " (" + probe_.lastError() + ")";
      }
    }
    return "";
  }

  [[noreturn]] void refuseForeign(const std::string& what) {
    failCommand(kExitUnsafe, what +
                                 " belongs to another cluster. Move it away if that one is no "
                                 "longer needed");
  }

  [[noreturn]] void refuseUnreached(const Daemon& daemon) {
    failCommand(
        kExitUnreachable,
        "the cluster cannot call this machine at " + daemon.publicAddress() +
            ". Open that TCP port in the firewall, or name another address with --advertise");
  }

  [[noreturn]] void refuseName(const std::string& title) {
    failCommand(kExitUnsafe, "the cluster has a running " + title +
                                 " already; give this machine another name with --name");
  }

  [[noreturn]] void refuseMounted() {
    failCommand(kExitUnsafe,
                "another cluster is mounted at " + machine_.mountPoint +
                    ". Run `dfs umount` first, or choose another directory with --mount" +
                    (isInit() ? ". `dfs init --open --embedded DIR` keeps the files of an "
                                "embedded cluster"
                              : ""));
  }

  // The name server.

  void createCluster() {
    std::vector<std::string> command{"dfs-nameserver", "--create-only",   "--config",
                                     "/dev/null",      "--user",          "dfs",
                                     "--data",         nameServer_.data()};
    if (!request_.replicas.empty()) command.push_back("--replicas=" + request_.replicas);
    rollback_.keepEmpty(nameServer_.data());
    mustRun(command, "the cluster cannot be created");
    created_ = true;
    say("created a cluster");
  }

  void resumeNameServer() {
    // Only the running daemon can tell which cluster and member its data is.
    bool isNew = !nameServer_.config.exists();
    nameServer_.config.write(rollback_);
    bool started = start(nameServer_, isNew);
    awaitOwnAnswer();
    if (given_ && given_->cluster != own_->cluster) {
      if (started) services_->stop(nameServer_);
      refuseForeign(nameServer_.data());
    }
    hasOwnData_ = true;
    report(nameServer_, started ? "started" : "running");
  }

  void awaitOwnAnswer() {
    await(nameServer_, "does not answer", [this]() {
      own_ = probe_.askMember(nameServer_.localAddress());
      return own_ && own_->cluster;
    });
  }

  void findLeader() {
    if (given_) {
      addresses_ = request_.join;
    } else if (own_) {
      addresses_ = {nameServer_.localAddress()};
    } else {
      addresses_ =
          machine_.stores.empty() ? request_.join : machine_.stores[0].config.list("nameserver");
    }
    if (waitUntil(kLeaderWaitMs, [this]() { return refresh(); })) {
      if (!own_ || own_->leap <= cluster_.leap) return;
      failCommand(kExitUnsafe, "this machine's name server was recovered or restored, and " +
                                   joined(addresses_) + " was not. Run `dfs join` there instead");
    }
    // After a power failure somebody has to be first.
    for (auto& store : machine_.stores) {
      if (store.config.exists() && store.hasData()) {
        report(store, start(store, false) ? "started" : "running");
      }
    }
    failCommand(kExitUnreachable,
                "the cluster has no leader; `dfs status --nameserver " + addresses_[0] +
                    "` says why. Start its other name servers, and repeat this command");
  }

  bool refresh() {
    auto state = probe_.askCluster(addresses_);
    if (!state || !state->serving) return false;
    cluster_ = *state;
    return true;
  }

  const ListedDaemon* ownMember() const {
    // A name server that was loaded from a backup may have the id that this one had before.
    auto* same =
        findListed(cluster_.nameServers, [this](auto& one) { return one.member == own_->self; });
    return own_->leap == cluster_.leap || same == formerMember() ? same : nullptr;
  }

  const ListedDaemon* formerMember() const {
    // The one that a new name server on this machine would replace.
    return findListed(cluster_.nameServers, [this](auto& one) {
      return one.name == nameServer_.config.get("id", hostName()) ||
             std::count(one.addresses.begin(), one.addresses.end(), nameServer_.publicAddress());
    });
  }

  bool wantsNameServer() const {
    if (request_.noNameServer) return false;
    return request_.withNameServer || request_.tieBreaker || formerMember() != nullptr ||
           cluster_.nameServers.size() < kMembersWanted;
  }

  void retireNameServer(bool joinsAgain) {
    // Its log may hold changes that a recovery has lost, so it is kept.
    auto data = std::filesystem::canonical(nameServer_.data()).string();
    auto aside = data + ".removed";
    for (int n = 2; std::filesystem::exists(aside); ++n) {
      aside = data + ".removed-" + std::to_string(n);
    }
    services_->stop(nameServer_);
    if (rename(data.c_str(), aside.c_str()) != 0) {
      failCommand(kExitFailed, nameServer_.title() + " is no longer a member, and " + data +
                                   " cannot be renamed (" + strerror(errno) +
                                   "). Empty that directory, and repeat the command");
    }
    rollback_.add([data, aside]() { std::filesystem::rename(aside, data); });
    own_.reset();
    say(nameServer_.title() + ": no longer a member; its old data is now in " + aside);
    if (joinsAgain) return rollback_.makeDirectories(data);  // a symbolic link may lead there
    services_->startAtBoot(nameServer_, false, rollback_);
    nameServer_.config.disable(rollback_);
  }

  void joinGroup() {
    auto& config = nameServer_.config;
    if (config.exists()) services_->stop(nameServer_);
    config.write(rollback_);
    config.change("id", config.get("id", hostName()), rollback_);
    config.change("join", joined(addresses_), rollback_);
    rollback_.keepEmpty(nameServer_.data());
    rollback_.add([this, before = cluster_.nameServers]() {
      // First while it runs, because the quorum may need it; and again in case it has joined only just now.
      withdrawMember(before);
      services_->stop(nameServer_);
      withdrawMember(before);
    });
    start(nameServer_, false);
    awaitOwnAnswer();
    await(nameServer_, "has not joined the group",
          [this]() { return refresh() && ownMember() != nullptr; });
    auto reached = [this]() { return refresh() && ownMember() != nullptr && ownMember()->online; };
    if (!waitUntil(kCallWaitMs, reached)) refuseUnreached(nameServer_);
    await(nameServer_, "has not caught up", [&]() { return reached() && !ownMember()->resyncing; });
    // From now on an empty directory is a disk that failed to mount, not a new member (N1).
    config.change("join", "", rollback_);
    report(nameServer_, "joined the group");
  }

  void withdrawMember(const std::vector<ListedDaemon>& before) {
    KJ_REQUIRE(refresh(), "the cluster does not say whether the new name server has joined");
    for (auto& one : cluster_.nameServers) {
      auto same = [&one](auto& other) { return other.member == one.member; };
      if (one.name != nameServer_.name() || findListed(before, same) != nullptr) continue;
      probe_.removeMember(addresses_, one.member);
    }
  }

  // Settings, mount and stores.

  std::vector<std::string> memberAddresses() const {
    std::vector<std::string> all;
    for (auto& member : cluster_.nameServers) {
      for (auto& address : member.addresses) {
        if (!meansTheCaller(address.c_str())) all.push_back(address);
      }
    }
    return all.empty() ? addresses_ : all;
  }

  void writeAddresses(ConfigFile& config) {
    auto addresses = joined(memberAddresses());
    config.suggest("nameserver", addresses);
    config.write(rollback_);
    bool outdated = std::count(outdated_.begin(), outdated_.end(), config.path()) > 0;
    if (outdated || config.list("nameserver").empty()) {
      config.change("nameserver", addresses, rollback_);
    }
  }

  void mount() {
    auto& point = machine_.mountPoint;
    bool mounted = isServedMount(point);
    if (mountedAt(point) == nullptr) rollback_.makeDirectories(point);
    services_->mountAtBoot(joined(machine_.client.list("nameserver")) + ":/", point, rollback_);
    if (!mounted) {
      services_->mount(point);
      rollback_.add([point]() { mustRun({"dfs", "umount", "--lazy", point}, "it stays mounted"); });
      checkMountedCluster();  // an older line of fstab may name another
    }
    say(point + (mounted ? ": mounted already" : ": mounted"));
  }

  void startStore(Daemon& store) {
    bool isNew = !store.hasData();
    bool wasSetUp = !isNew && store.config.exists();
    writeAddresses(store.config);
    if (isNew) {
      if (services_->runs(store)) services_->stop(store);
      rollback_.keepEmpty(store.data());
      if (!created_) rollback_.add([this, &store]() { withdrawStore(store); });
      if (request_.newStore) replaceFile(store.data() + "/" + kNewStoreWord, "");
    }
    services_->startAtBoot(store, true, rollback_);
    bool started = start(store, !wasSetUp);
    await(store, "has not registered", [&]() {
      auto* listed = refresh() ? listedStore(store) : nullptr;
      return listed != nullptr && listed->online && (cluster_.hasChains || !created_);
    });
    if (isNew && !isInit()) awaitCall(store);
    report(store, started ? "started" : "running");
  }

  void awaitCall(const Daemon& store) {
    // Stores call their neighbours in a chain every few seconds, and report one that does not answer (H4).
    auto isOther = [&](auto& one) { return one.online && one.name != store.name(); };
    if (!cluster_.hasChains || findListed(cluster_.stores, isOther) == nullptr) return;
    waitUntil(kCallWaitMs, [&]() {
      if (isCalledFromElsewhere(portOf(store.listen()[0]))) return true;
      refresh();
      for (auto& pair : cluster_.storesApart) {
        auto words = split(pair, ' ');
        if (words.at(0) == store.name() || words.at(2) == store.name()) refuseUnreached(store);
      }
      return false;
    });
  }

  const ListedDaemon* listedStore(const Daemon& store) {
    auto uuid = store.hasData() ? probe_.identityOfStore(store.data()).store : Uuid();
    return findListed(cluster_.stores, [uuid](auto& one) { return one.uuid == uuid; });
  }

  void withdrawStore(const Daemon& store) {
    if (!store.hasData()) return;
    KJ_REQUIRE(refresh(), "the cluster does not say whether it needs the new store");
    if (auto* listed = listedStore(store)) probe_.removeStore(addresses_, listed->node);
  }

  // Daemons.

  bool start(const Daemon& daemon, bool stopOnFailure) {
    // False: it runs already.
    throwIfInterrupted();
    if (services_->runs(daemon)) return false;
    if (stopOnFailure) rollback_.add([this, &daemon]() { services_->stop(daemon); });
    services_->start(daemon);
    return true;
  }

  void await(const Daemon& daemon, const std::string& failure, const std::function<bool()>& done) {
    // A new name server first copies the metadata, which takes as long as it takes.
    auto fail = [&](int code, const std::string& what) {
      failCommand(code, daemon.title() + " " + what + ": " + services_->lastMessage(daemon));
    };
    auto doneOrDead = [&]() {
      if (done()) return true;
      if (!services_->runs(daemon)) fail(kExitFailed, "has exited");
      return false;
    };
    for (uint64_t bytes = 0; !waitUntil(kDaemonWaitMs, doneOrDead);) {
      auto now = daemon.isNameServer() ? bytesBelow(daemon.data()) : 0;
      if (now <= std::exchange(bytes, now)) fail(kExitTimeout, failure);
      say(daemon.title() + ": still waiting");
    }
  }

  static void report(const Daemon& daemon, const std::string& state) {
    say(daemon.title() + ": " + state + " at " + daemon.publicAddress() + ", data in " +
        daemon.data());
  }

  void summarize() {
    auto online = [this]() {
      auto& all = cluster_.nameServers;
      return static_cast<size_t>(
          std::count_if(all.begin(), all.end(), [](auto& one) { return one.online; }));
    };
    waitUntil(kPromotionWaitMs,
              [&]() { return refresh() && (online() < kMembersWanted || cluster_.tolerates > 0); });
    say("");
    say("The cluster has " + counted(cluster_.nameServers.size(), "name server") + " and " +
        counted(cluster_.stores.size(), "store") + ". " +
        (cluster_.tolerates > 0
             ? "It tolerates the loss of " + counted(cluster_.tolerates, "name server") + "."
             : "Failover needs three running name servers."));
    if (!request_.replicas.empty() && !created_) {
      say("--replicas applies only to a new cluster; `dfs replicas` changes the count.");
    }
    if (created_ && std::filesystem::exists("/var/lib/dfs/embedded.json")) {
      say("The embedded cluster is untouched; `dfs-mount DIR --config /dev/null` mounts it.");
    }
    if (!services_->isSystemd()) {
      say("Nothing restarts the daemons without systemd: repeat this command after a reboot.");
    }
    auto address = own_ ? nameServer_.publicAddress() : memberAddresses()[0];
    if (isLoopback(address.c_str())) {
      say("No other machine can join while the daemons listen on loopback: see `listen` in "
          "/etc/dfs.");
      return;
    }
    say("Whoever reaches its ports can read and change all data. On the next machine run:");
    say("");
    say("  dfs join " + (portOf(address) == std::to_string(kNamePort) ? hostOf(address) : address));
  }

  const SetupRequest& request_;
  const std::unique_ptr<Services> services_;
  Machine machine_;
  Daemon& nameServer_;
  Probe probe_;
  Rollback rollback_;

  std::optional<ClusterReport> given_;  // as the host of `dfs join` told it, if that answers
  std::optional<ClusterReport> own_;    // as this machine's name server did, if that runs
  std::vector<std::string> addresses_;  // by which the leader is found
  ClusterReport cluster_;               // as the leader told it last
  std::vector<std::string> outdated_;   // files whose name servers are all gone
  bool hasOwnData_ = false;             // of this cluster, and described by /etc/dfs
  bool created_ = false;
};

kj::AutoCloseFd lockSetup() {
  std::filesystem::create_directories(kSetupRunDirectory);
  auto path = std::string(kSetupRunDirectory) + "/setup.lock";
  int fd;
  KJ_SYSCALL(fd = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600), path);
  kj::AutoCloseFd lock(fd);
  if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
    failCommand(kExitFailed, "another `dfs init` or `dfs join` is running on this machine");
  }
  return lock;
}

void forgetSettingsOfTheEnvironment() {
  // The daemons must run as they will after a reboot: by their files.
  std::vector<std::string> names;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    std::string text = *entry;
    if (text.starts_with("DFS_")) names.push_back(text.substr(0, text.find('=')));
  }
  for (auto& name : names) unsetenv(name.c_str());
}

}  // namespace

void setUpMachine(const SetupRequest& request) {
  if (geteuid() != 0) failCommand(kExitDenied, "only root can set up a machine; use sudo");
  umask(022);
  forgetSettingsOfTheEnvironment();
  auto lock = lockSetup();
  DeferredSignals deferred;
  Setup setup(request);
  KJ_ON_SCOPE_FAILURE({
    auto outcome = setup.undo();
    if (!outcome.empty()) say(outcome);
  });
  setup.run();
}

}  // namespace dfs
