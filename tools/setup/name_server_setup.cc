#include "tools/setup/name_server_setup.h"

#include "common/host/mount_note.h"
#include "common/host/own_address.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tools/setup/host.h"
#include "tools/setup/preflight.h"

#include <kj/debug.h>

#include <algorithm>
#include <cstring>
#include <filesystem>

namespace dfs {

void NameServerSetup::createCluster(const std::string& replicas, bool secure) {
  std::vector<std::string> command{"dfs-nameserver", "--create-only",   "--config",
                                   "/dev/null",      "--user",          "dfs",
                                   "--data",         nameServer_.data()};
  if (!replicas.empty()) command.push_back("--replicas=" + replicas);
  if (secure) {
    command.insert(command.end(), {"--closed", "--id", nameServer_.name()});
    auto keys = keyDirectoryInUse();
    rollback_.makeDirectories(keys);
    rollback_.add([keys, before = entriesOf(keys)]() {
      for (auto& name : entriesOf(keys)) {
        if (std::ranges::count(before, name) == 0)
          std::filesystem::remove_all(std::filesystem::path(keys) / name);
      }
    });
  }
  rollback_.keepEmpty(nameServer_.data());
  mustRun(command, "the cluster cannot be created");
  printStep(secure ? "created a secure cluster" : "created a cluster");
}

void NameServerSetup::resume(const std::optional<ClusterReport>& expected) {
  // Only the running daemon can tell which cluster and member its data is.
  bool isNew = !nameServer_.config.exists();
  nameServer_.config.write(rollback_);
  bool started = starter_.start(nameServer_, isNew);
  awaitOwnAnswer();
  if (expected && expected->cluster != own_->cluster) {
    if (started) services_.stop(nameServer_);
    refuseForeign(nameServer_.data());
  }
  reportDaemon(nameServer_, started ? "started" : "running");
}

void NameServerSetup::awaitOwnAnswer() {
  starter_.await(nameServer_, "does not answer", [this]() {
    own_ = probe_.askMember(nameServer_.localAddress());
    return own_ && own_->cluster;
  });
}

const ListedDaemon* NameServerSetup::ownMember() const {
  // A name server that was loaded from a backup may have the id that this one had before.
  auto* same =
      findListed(cluster_->nameServers, [this](auto& one) { return one.member == own_->self; });
  return own_->leap == cluster_->leap || same == cluster_.memberLike(nameServer_) ? same : nullptr;
}

void NameServerSetup::retire(bool joinsAgain) {
  // Its log may hold changes that a recovery has lost, so it is kept.
  auto data = std::filesystem::canonical(nameServer_.data()).string();
  auto aside = data + ".removed";
  for (int n = 2; std::filesystem::exists(aside); ++n) {
    aside = data + ".removed-" + std::to_string(n);
  }
  services_.stop(nameServer_);
  if (rename(data.c_str(), aside.c_str()) != 0) {
    failCommand(kExitFailed, nameServer_.title() + " is no longer a member, and " + data +
                                 " cannot be renamed (" + strerror(errno) +
                                 "). Empty that directory, and repeat the command");
  }
  rollback_.add([data, aside]() { std::filesystem::rename(aside, data); });
  own_.reset();
  printStep(nameServer_.title() + ": no longer a member; its old data is now in " + aside);
  if (joinsAgain) return rollback_.makeDirectories(data);  // a symbolic link may lead there
  services_.startAtBoot(nameServer_, false, rollback_);
  nameServer_.config.disable(rollback_);
}

void NameServerSetup::joinGroup() {
  auto& config = nameServer_.config;
  if (config.exists()) services_.stop(nameServer_);
  config.write(rollback_);
  config.change("id", config.get("id", hostName()), rollback_);
  config.change("join", joined(cluster_.addresses()), rollback_);
  rollback_.keepEmpty(nameServer_.data());
  rollback_.add([this, before = cluster_->nameServers]() {
    // First while it runs, because the quorum may need it; and again in case it has joined only just now.
    withdrawMember(before);
    services_.stop(nameServer_);
    withdrawMember(before);
  });
  starter_.start(nameServer_, false);
  awaitOwnAnswer();
  auto listed = [this]() { return cluster_.refresh() && ownMember() != nullptr; };
  auto reached = [&]() { return listed() && ownMember()->online; };
  for (;;) {
    starter_.await(nameServer_, "has not joined the group", listed);
    if (waitUntil(kCallWaitMs, reached)) break;
    // Otherwise the leader has failed meanwhile.
    if (listed() && !ownMember()->online) refuseUnreached(nameServer_);
  }
  starter_.await(nameServer_, "has not caught up",
                 [&]() { return reached() && !ownMember()->resyncing; });
  // From now on an empty directory is a disk that failed to mount, not a new member (N1).
  config.change("join", "", rollback_);
  reportDaemon(nameServer_, "joined the group");
}

void NameServerSetup::withdrawMember(const std::vector<ListedDaemon>& before) {
  KJ_REQUIRE(cluster_.refresh(), "the cluster does not say whether the new name server has joined");
  for (auto& one : cluster_->nameServers) {
    auto same = [&one](auto& other) { return other.member == one.member; };
    if (one.name != nameServer_.name() || findListed(before, same) != nullptr) continue;
    probe_.removeMember(cluster_.addresses(), one.member);
  }
}

}  // namespace dfs
