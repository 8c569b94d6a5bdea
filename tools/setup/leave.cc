#include "tools/setup/leave.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include "common/cluster/cluster_source.h"
#include "common/host/fstab.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/host/whole_file.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tools/security/machine_key.h"
#include "tools/security/security_client.h"
#include "tools/setup/host.h"
#include "tools/setup/preflight.h"
#include "tools/setup/retirement.h"
#include "tools/setup/starter.h"

#include <set>

namespace dfs {
namespace {

bool isMountInUse(const std::string& point) {
  // MNT_EXPIRE only marks an unused mount, and the next access takes the mark away.
  bool inUse = umount2(point.c_str(), MNT_EXPIRE | UMOUNT_NOFOLLOW) != 0 && errno == EBUSY;
  kj::AutoCloseFd access(open(point.c_str(), O_PATH | O_CLOEXEC));
  return inUse;
}

[[noreturn]] void failInUse(const std::string& point) {
  failCommand(kExitFailed,
              point + " is in use, so nothing was changed. End the programs that `fuser -vm " +
                  point + "` lists, and repeat this");
}

class Departure {
 public:
  explicit Departure(bool noSystemd) : services_(newServices(noSystemd)) {
    std::ranges::move(machine_.otherStores, std::back_inserter(machine_.stores));
    for (auto& store : machine_.stores) daemons_.push_back(&store);
    daemons_.push_back(&machine_.nameServer);
    std::erase_if(daemons_, [](auto* daemon) { return !daemon->config.exists(); });
  }

  void run(bool planOnly) {
    auto addresses = machine_.client.list("nameserver");
    if (addresses.empty()) return printStep("this machine is in no cluster");
    cluster_.askAt(withRemembered(addresses));
    std::optional<Retirement> retirement;
    // Of a revoked machine, only the local part is left to do.
    if (cluster_.refresh() || !isRevocation(probe_.lastError())) retirement.emplace(findDaemons());
    if (retirement) retirement->plan();
    auto points = mountPoints();
    for (auto& point : points)
      printStep("plan: " + point + " is unmounted, and no longer mounted at boot");
    printStep("plan: this machine's daemons, settings and key are disabled");
    if (planOnly) return;

    refuseIfInUse(points);
    for (auto& point : points) unmount(point);
    if (retirement) {
      awaitLeader(probe_, cluster_);
      machine_.client.change("nameserver", joined(cluster_.memberAddresses()), kept_);
      retirement->run();
    }
    for (auto* daemon : daemons_) disable(*daemon);
    if (retirement) retireKey();
    machine_.client.disable(kept_);
    printStep("this machine has left the cluster");
  }

 private:
  Retirement findDaemons() {
    awaitLeader(probe_, cluster_);
    for (auto* daemon : daemons_) refuseIfClone(probe_, cluster_.addresses(), *daemon);
    std::set<Uuid> stores;
    for (auto& store : machine_.stores) {
      if (!store.config.exists()) continue;
      auto identity = probe_.identityOfStore(store.data());
      auto isNamesake = [&store](auto& one) { return one.name == store.name(); };
      bool isGone = !identity.cluster && findListed(cluster_->stores, isNamesake) == nullptr;
      if (isGone) continue;
      if (identity.cluster != cluster_->cluster) {
        failCommand(kExitUnsafe, store.data() +
                                     " holds no store of this cluster. Mount its disk, or run `dfs "
                                     "machine remove` on another server first");
      }
      auto isDown = [&](auto& one) {
        return one.uuid == identity.store && !one.online && !one.drained;
      };
      if (findListed(cluster_->stores, isDown) != nullptr) {
        failCommand(kExitUnsafe, store.title() +
                                     " is not in service. Start it, so that its data can "
                                     "move, or run `dfs node remove` first");
      }
      stores.insert(identity.store);
    }
    auto& own = machine_.nameServer;
    return {probe_, cluster_, [&](auto& store) { return stores.contains(store.uuid); },
            [&](auto& member) { return own.config.exists() && member.name == own.name(); }};
  }

  bool namesCluster(const std::vector<std::string>& addresses) {
    if (addresses.empty()) return false;
    if (std::ranges::find_first_of(addresses, cluster_.addresses()) != addresses.end()) return true;
    auto report = probe_.askCluster(addresses);
    return report && report->cluster == cluster_->cluster;
  }

  using Points = std::set<std::string, std::greater<>>;  // inner ones first
  Points mountPoints() {
    Points points;
    for (auto& mount : dfsMounts()) {
      if (namesCluster(mountNoteOf(mount.point).orDefault(MountNote()).nameservers))
        points.insert(mount.point);
    }
    for (auto& entry : fstabEntries(readWholeFile(kFstab))) {
      if (entry.isDfs() && namesCluster(parseClusterSource(entry.source).nameservers))
        points.insert(entry.point);
    }
    return points;
  }

  static void refuseIfInUse(const Points& points) {
    constexpr int kTries = 20;  // a passing stat() counts as a use
    for (auto& point : points) {
      auto isInside = [&point](auto& other) { return other.starts_with(point + "/"); };
      if (!isDfsMountPoint(point) || std::ranges::any_of(points, isInside)) continue;
      int tries = 0;
      for (; tries < kTries && isMountInUse(point); ++tries) usleep(100'000);
      if (tries == kTries) failInUse(point);
    }
  }

  void unmount(const std::string& point) {
    if (isDfsMountPoint(point)) mustRun({"dfs", "umount", point}, point + " cannot be unmounted");
    services_->replaceMountSource(point, "", kept_);
    printStep(point + ": unmounted");
  }

  void disable(Daemon& daemon) {
    services_->startAtBoot(daemon, false, kept_);
    services_->stop(daemon);
    daemon.config.disable(kept_);
    printStep(daemon.title() + ": stopped; its directory " + daemon.data() + " is left as it is");
  }

  void retireKey() {
    auto keys = KeyDirectory().find(cluster_->cluster);
    if (!keys) return;
    if (keys->role != Role::SERVER && nameOfKey(*keys) != defaultMachineName()) {
      return printStep("the key is that of " + nameOfKey(*keys) +
                       "; unless this machine is a clone, run `dfs machine revoke` on a server");
    }
    SecurityClient security(probe_.env(), probe_.io().waitScope, cluster_.addresses());
    SecurityAnswer answer;
    auto failure = kj::runCatchingExceptions([&]() { (answer = security.leave()).orFail(); });
    if (answer.err == Errno::BUSY)
      return printStep("the key stays valid: " + answer.text + ". " + revokeUnlessClone(*keys));
    KJ_IF_MAYBE(e, failure) {
      // The revocation may cut the connection before the answer.
      if (!isDenial(e->getDescription().cStr())) kj::throwFatalException(kj::mv(*e));
    }
    if (keys->role == Role::SERVER)
      printStep(
          "Before its disks leave your hands, erase them, or run `dfs security rotate` on a "
          "server.");
  }

  const std::unique_ptr<Services> services_;
  Machine machine_{SetupRequest()};
  std::vector<Daemon*> daemons_;  // that are set up
  Probe probe_;
  KnownCluster cluster_{probe_};
  Rollback kept_;  // never run
};

}  // namespace

void leaveCluster(bool planOnly, bool noSystemd) {
  auto lock = beginSetup();
  Departure(noSystemd).run(planOnly);
}

}  // namespace dfs
