#include "tools/setup/setup.h"

#include "common/cluster/cluster_source.h"
#include "common/host/launch.h"
#include "common/host/mounts.h"
#include "common/host/own_address.h"
#include "common/host/whole_file.h"
#include "common/net/address.h"
#include "common/net/host_port.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/size_text.h"
#include "common/text/split.h"
#include "tools/setup/checks.h"
#include "tools/setup/host.h"
#include "tools/setup/name_server_setup.h"
#include "tools/setup/preflight.h"
#include "tools/setup/retirement.h"
#include "tools/setup/security_setup.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <set>

namespace dfs {
namespace {

constexpr uint32_t kLeaderWaitMs = 15'000;  // covers the start of a restored name server (N6)
constexpr uint32_t kPromotionWaitMs = 10'000;
constexpr uint32_t kReplicasWaitMs = 10'000;  // enough for a new cluster

class Setup {
 public:
  Setup(const SetupRequest& request, Probe& probe)
      : request_(request),
        services_(newServices(request.noSystemd)),
        machine_(request),
        nameServer_(machine_.nameServer),
        probe_(probe) {}

  void run(std::optional<ClusterReport> given) {
    ignoreForeignStores(given);
    preflight_.checkMachine(kj::mv(given));
    warnOfDisks();
    if (request_.invitation) {
      throwIfInterrupted();
      security_.enroll(machine_.mountPoint);
      preflight_.askGivenHost();
    }
    created_ = request_.isInit() && !nameServer_.hasData();
    if (created_) member_.createCluster(request_.replicas, !request_.open);
    // Otherwise the first chains are made when one store has registered.
    bool expectsStores = created_ && machine_.stores.size() > 1;
    if (expectsStores)
      nameServer_.config.suggest("nodes_expected", std::to_string(machine_.stores.size()));
    if (nameServer_.hasData() && !request_.noNameServer) member_.resume(preflight_.given());
    if (request_.isInit() && !created_) resumeStores();
    if (member_.own() && !request_.isInit())
      probe_.introduce(nameServer_.localAddress(), request_.join);
    findLeader();
    security_.checkMode();

    bool leftOut = member_.isLeftOut();
    bool joins = (!member_.own() || leftOut) && wantsNameServer();
    preflight_.checkCluster(joins, member_.own().has_value());
    if (leftOut) member_.retire(joins);
    if (joins) member_.joinGroup();
    if (member_.own()) services_->startAtBoot(nameServer_, true, rollback_);
    // A mount waits for these.
    startStores([this](auto& one) { return preflight_.isOutdated(one.config) && one.hasData(); });
    writeSettings(machine_.client);
    if (!machine_.mountPoint.empty() && preflight_.isOutdated(machine_.client))
      services_->replaceMountSource(machine_.mountPoint, machine_.client.get("nameserver"),
                                    rollback_);
    if (!machine_.mountPoint.empty()) mount();
    if (!machine_.mountPoint.empty()) adviseOnUpdatedb();
    bool addsStore = false;
    for (auto& store : machine_.stores) {
      if (request_.isInit() || store.config.exists()) continue;
      addsStore = true;
      security_.findPredecessors(store.name());
    }
    // Last, because data moves to a store as soon as it has registered.
    startStores([](auto&) { return true; });
    if (expectsStores) nameServer_.config.change("nodes_expected", "", rollback_);
    if (addsStore) awaitReplicas();
    throwIfInterrupted();
    recordAddress(nameServer_);
    for (auto& store : machine_.stores) recordAddress(store);
    security_.retirePredecessors();
    security_.applyName();
    security_.convertEmbedded();
    summarize();
  }

  std::string undo() { return rollback_.run(); }

 private:
  struct StoreLaunch {
    Daemon& store;
    bool isNew = !store.hasData();
    bool wasSetUp = !isNew && store.config.exists();
    bool started = false;
  };

  void ignoreForeignStores(const std::optional<ClusterReport>& given) {
    // Further disks may have been given to another cluster by hand.
    if (std::ranges::none_of(machine_.stores, &Daemon::isOptional)) return;
    auto clusterOf = [this](auto& store) { return probe_.identityOfStore(store.data()).cluster; };
    auto own = given ? given->cluster : clusterOf(machine_.stores[0]);
    if (request_.invitation) own = request_.invitation->cluster;
    std::erase_if(machine_.stores, [&](auto& store) {
      auto its = store.isOptional() ? clusterOf(store) : Uuid();
      return own && its && its != own;
    });
  }

  void warnOfDisks() const {
    for (auto& warning : sharedDiskWarnings(machine_)) printStep("warning: " + warning);
    if (request_.onlyStores) {
      for (auto& warning : missingParentWarnings(machine_)) printStep("warning: " + warning);
      return;
    }
    for (auto& store : machine_.otherStores) {
      printStep("warning: " + store.title() + " is not started, because " + store.data() +
                " holds no store. Mount its disk and repeat the command; if the disk is lost, run "
                "`dfs node add " +
                store.data() + " --new-store`");
    }
  }

  void resumeStores() {
    // The name server waits for its stores before it serves, and after a restore they know of later revocations (A12).
    for (auto& store : machine_.stores) {
      bool isAdopted = !request_.embedded.empty() && !store.config.exists() && store.hasData();
      if (isAdopted) {
        store.config.suggest("nameserver", nameServer_.publicAddress());
        store.config.write(rollback_);
      }
      auto addresses = AddressFollower(store.data()).current(store.config.list("nameserver"));
      bool callsHere = std::ranges::count(addresses, nameServer_.publicAddress()) > 0;
      if (!store.config.exists() || !store.hasData() || !callsHere) continue;
      if (starter_.start(store, isAdopted)) resumed_.insert(store.unit);
    }
  }

  void findLeader() {
    if (preflight_.given()) {
      cluster_.askAt(request_.join);
    } else if (member_.own()) {
      cluster_.askAt({nameServer_.localAddress()});
    } else {
      cluster_.askAt(machine_.stores.empty() ? request_.join
                                             : machine_.stores[0].config.list("nameserver"));
    }
    if (waitUntil(kLeaderWaitMs, [this]() { return cluster_.refresh(); })) {
      if (!member_.own() || member_.own()->leap <= cluster_->leap) return;
      failCommand(kExitUnsafe, "this machine's name server was recovered or restored, and " +
                                   cluster_.addresses()[0] +
                                   " was not. Run `dfs join` there instead");
    }
    // After a power failure somebody has to be first.
    for (auto& store : machine_.stores) {
      if (store.config.exists() && store.hasData()) {
        bool started = starter_.start(store, false) || resumed_.contains(store.unit);
        reportDaemon(store, started ? "started" : "running");
      }
    }
    preflight_.throwIfDenied();
    if (!cluster_.hasAnswered()) {
      failCommand(kExitUnreachable, "no name server answers at " + joined(cluster_.addresses()) +
                                        ". Repeat the command with the name of one that runs");
    }
    failCommand(kExitUnreachable,
                "the cluster has no leader; `dfs status --nameserver " + cluster_.addresses()[0] +
                    "` says why. Start its other name servers, and repeat this command");
  }

  bool wantsNameServer() const {
    if (request_.noNameServer) return false;
    return request_.withNameServer || request_.tieBreaker ||
           cluster_.memberLike(nameServer_) != nullptr ||
           (cluster_->nameServers.size() < kMembersWanted &&
            probe_.reservePlace(cluster_.addresses(), nameServer_.config.get("id", hostName()),
                                kMembersWanted));
  }

  bool writeSettings(ConfigFile& config) {
    // True: a running program has outdated ones.
    auto before = std::pair(config.get("nameserver"), config.get("zone"));
    bool existed = config.exists();
    // Just after a move, the leader may still list old addresses.
    auto isStale = [this](auto& one) { return one.online && !probe_.canCall(one.addresses); };
    bool usesGiven = preflight_.isOutdated(config) && !request_.isInit() &&
                     std::ranges::any_of(cluster_->nameServers, isStale);
    auto addresses = joined(usesGiven ? request_.join : cluster_.memberAddresses());
    config.suggest("nameserver", addresses);
    config.write(rollback_);
    if (preflight_.isOutdated(config) || config.list("nameserver").empty()) {
      config.change("nameserver", addresses, rollback_);
    }
    if (!request_.zone.empty()) config.change("zone", request_.zone, rollback_);
    return existed && before != std::pair(config.get("nameserver"), config.get("zone"));
  }

  static void adviseOnUpdatedb() {
    // The file is another package's, so it is left to the administrator.
    auto settings = readWholeFile("/etc/updatedb.conf");
    if (settings.empty() || (settings.contains("fuse.dfs") && settings.contains("fuseblk.dfs")))
      return;
    printStep(
        "add fuse.dfs and fuseblk.dfs to PRUNEFS in /etc/updatedb.conf, or updatedb walks the "
        "whole cluster each night");
  }

  void mount() {
    auto& point = machine_.mountPoint;
    bool mounted = isServedMount(point);
    if (mountedAt(point) == nullptr) rollback_.makeDirectories(point);
    services_->mountAtBoot(joined(machine_.client.list("nameserver")) + ":/", point, rollback_);
    if (!mounted) {
      services_->mount(point);
      rollback_.add([point]() { mustRun({"dfs", "umount", "--lazy", point}, "it stays mounted"); });
      preflight_.checkMountedCluster();  // an older line of fstab may name another
    }
    printStep(point + (mounted ? ": mounted already" : ": mounted"));
  }

  void startStores(const std::function<bool(const Daemon&)>& isWanted) {
    std::vector<StoreLaunch> launches;
    for (auto& store : machine_.stores) {
      if (!isWanted(store)) continue;
      if (!store.isOptional() || listedStore(store) != nullptr) {
        launches.push_back({store});
        continue;
      }
      // It may have been removed from the cluster, which only its daemon is told.
      auto failure = kj::runCatchingExceptions([&]() { launchStores({{store}}); });
      throwIfInterrupted();
      KJ_IF_MAYBE(e, failure) printStep("warning: " + sentenceOfFailure(*e));
    }
    launchStores(kj::mv(launches));
  }

  void launchStores(std::vector<StoreLaunch> launches) {
    // Each step for all of them: most failures come before any has registered.
    for (auto& one : launches) prepareStore(one.store, one.isNew);
    for (auto& one : launches)
      one.started = starter_.start(one.store, !one.wasSetUp) || resumed_.contains(one.store.unit);
    std::vector<const Daemon*> added;
    for (auto& one : launches) {
      starter_.await(one.store, "has not registered", [&]() {
        auto* listed = cluster_.refresh() ? listedStore(one.store) : nullptr;
        bool needsChains = created_ && &one == &launches.back();
        return listed != nullptr && listed->online && (cluster_->hasChains || !needsChains);
      });
      if (one.isNew && !request_.isInit()) added.push_back(&one.store);
    }
    awaitCalls(kj::mv(added));
    for (auto& one : launches) reportStore(one.store, one.started);
  }

  void prepareStore(Daemon& store, bool isNew) {
    auto* known = listedStore(store);
    bool movesZone = !request_.zone.empty() && request_.zone != store.config.get("zone");
    bool isLost = known == nullptr || !known->online;
    bool setsClass = store.requestedClass != StorageClass::ANY && (isNew || !store.config.exists());
    if (setsClass) store.config.suggest("class", className(store.requestedClass));
    auto zone = machine_.client.get("zone");
    if (request_.onlyStores && machine_.otherStores.empty() && !zone.empty())
      store.config.suggest("zone", zone);
    if (writeSettings(store.config) && (movesZone || isLost) && services_->runs(store))
      services_->stop(store);
    if (setsClass) store.config.change("class", className(store.requestedClass), rollback_);
    if (isNew) {
      if (services_->runs(store)) services_->stop(store);
      rollback_.keepEmpty(store.data());
      if (!created_) rollback_.add([this, &store]() { withdrawStore(store); });
      if (request_.newStore) replaceFile(store.data() + "/" + kNewStoreWord, "");
    }
    if (!store.isOptional()) services_->startAtBoot(store, true, rollback_);
  }

  void awaitCalls(std::vector<const Daemon*> stores) {
    // Stores call their neighbours in a chain every few seconds, and report one that does not answer (H4).
    auto* own = stores.empty() ? nullptr : listedStore(*stores[0]);
    auto isElsewhere = [own](auto& one) { return one.online && one.host != own->host; };
    if (own == nullptr || !cluster_->hasChains) return;
    if (findListed(cluster_->stores, isElsewhere) == nullptr) return;
    waitUntil(kCallWaitMs, [&]() {
      std::erase_if(stores,
                    [](auto* store) { return isCalledFromElsewhere(portOf(store->listen()[0])); });
      if (stores.empty()) return true;
      cluster_.refresh();
      for (auto* store : stores) {
        if (cluster_->storesApart.contains(store->name())) refuseUnreached(*store);
      }
      return false;
    });
  }

  void reportStore(const Daemon& store, bool started) {
    auto* listed = listedStore(store);
    auto recorded = listed == nullptr ? "" : listed->storageClass;
    reportDaemon(store, started ? "started" : "running", recorded);
    std::string requested = className(store.requestedClass);
    if (store.requestedClass == StorageClass::ANY || recorded.empty() || recorded == requested)
      return;
    printStep("warning: a store keeps its first class; `dfs node class " + store.name() + " " +
              requested + "` changes it");
  }

  void awaitReplicas() {
    // So that a new cluster is healthy when the command returns.
    if (!std::ranges::all_of(cluster_->stores, &ListedDaemon::online)) return;
    if (!waitUntil(kReplicasWaitMs,
                   [this]() { return !cluster_.refresh() || !cluster_->isReplicating; }))
      printStep("replicas are still being copied; `dfs status` warns until that is done");
  }

  void recordAddress(Daemon& daemon) {
    if (!daemon.config.exists() || !daemon.hasData()) return;
    auto current = daemon.advertised();
    if (current == daemon.config.list("advertise")) return;
    daemon.config.change("advertise", joined(current), rollback_);
    // The running daemon knows only the old setting, and the address may change again before it restarts.
    AddressFollower follower(daemon.data());
    follower.current(current);
    rollback_.keepFile(follower.path());
    follower.save();
  }

  const ListedDaemon* listedStore(const Daemon& store) {
    auto uuid = store.hasData() ? probe_.identityOfStore(store.data()).store : Uuid();
    return findListed(cluster_->stores, [uuid](auto& one) { return one.uuid == uuid; });
  }

  void withdrawStore(const Daemon& store) {
    if (!store.hasData()) return;
    KJ_REQUIRE(cluster_.refresh(), "the cluster does not say whether it needs the new store");
    if (auto* listed = listedStore(store))
      probe_.orderStore(cluster_.addresses(), listed->node, schema::Admin::Order::REMOVE);
  }

  void summarize() {
    if (request_.isClient) return;
    if (request_.onlyStores) {
      if (!services_->isSystemd())
        printStep("Nothing restarts it without systemd: after a reboot, `dfs join` starts all.");
      return;
    }
    auto online = [this]() {
      auto& all = cluster_->nameServers;
      return static_cast<size_t>(
          std::count_if(all.begin(), all.end(), [](auto& one) { return one.online; }));
    };
    waitUntil(kPromotionWaitMs, [&]() {
      return cluster_.refresh() && (online() < kMembersWanted || cluster_->tolerates > 0);
    });
    printStep("");
    printStep("The cluster has " +
              counted(cluster_->nameServers.size(), "name server", "name servers") + " and " +
              counted(cluster_->stores.size(), "store", "stores") + ". " +
              (cluster_->tolerates > 0
                   ? "It tolerates the loss of " +
                         counted(cluster_->tolerates, "name server", "name servers") + "."
                   : "Failover needs three running name servers."));
    if (!request_.replicas.empty() && !created_) {
      printStep("--replicas applies only to a new cluster; `dfs replicas` changes the count.");
    }
    if (created_ && std::filesystem::exists("/var/lib/dfs/embedded.json")) {
      printStep("The embedded cluster is untouched; `dfs-mount DIR --config /dev/null` mounts it.");
    }
    if (!services_->isSystemd()) {
      printStep(
          "Nothing restarts the daemons without systemd: repeat this command after a reboot.");
    }
    bool secure = security_.isSecure();
    if (secure) security_.printPhrase(created_);
    auto address = member_.own() ? nameServer_.publicAddress() : cluster_.memberAddresses()[0];
    if (isLoopback(address.c_str())) {
      printStep(
          "No other machine can join while the daemons listen on loopback: see `listen` in "
          "/etc/dfs.");
      return;
    }
    if (secure) return security_.printNextStep();
    printStep("Whoever reaches its ports can read and change all data. On the next machine run:");
    printStep("");
    printStep("  dfs join " +
              (portOf(address) == std::to_string(kNamePort) ? hostOf(address) : address));
  }

  const SetupRequest& request_;
  const std::unique_ptr<Services> services_;
  Machine machine_;
  Daemon& nameServer_;
  Probe& probe_;
  Rollback rollback_;
  KnownCluster cluster_{probe_};
  DaemonStarter starter_{*services_, rollback_};
  Preflight preflight_{request_, machine_, *services_, probe_, cluster_};
  NameServerSetup member_{nameServer_, *services_, probe_, cluster_, rollback_};
  SecuritySetup security_{request_, probe_, cluster_};
  bool created_ = false;
  std::set<std::string> resumed_;  // units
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

void runSetup(const SetupRequest& request) {
  DeferredSignals deferred;
  Probe probe;
  // Asked once: the role and the checks must go by the same answer.
  auto given = request.joinsByHost() ? probe.askCluster(request.join) : std::nullopt;
  auto fitted = fittedToRole(request, given);
  Setup setup(fitted, probe);
  KJ_ON_SCOPE_FAILURE({
    auto outcome = setup.undo();
    if (!outcome.empty()) printStep(outcome);
  });
  setup.run(kj::mv(given));
}

}  // namespace

kj::AutoCloseFd beginSetup() {
  if (geteuid() != 0) failCommand(kExitDenied, "only root can set up a machine; use sudo");
  umask(022);
  forgetSettingsOfTheEnvironment();
  return lockSetup();
}

void setUpMachine(const SetupRequest& request) {
  auto lock = beginSetup();
  runSetup(request);
}

void addStore(SetupRequest request) {
  auto lock = beginSetup();
  auto addresses = ConfigFile("client", "client").list("nameserver");
  if (addresses.empty()) addresses = ConfigFile("store", "store").list("nameserver");
  if (addresses.empty()) {
    failCommand(kExitNotFound,
                "this machine is in no cluster; give the directory to `dfs init` or `dfs join` "
                "with --store-data");
  }
  request.join = withRemembered(kj::mv(addresses));
  request.onlyStores = request.noNameServer = request.noMount = true;
  runSetup(request);
}

}  // namespace dfs
