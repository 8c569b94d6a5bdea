#pragma once
// The checks of a setup that involve daemons or the cluster. They change nothing.
//
// Thread: main's; everything here blocks. Owner: setUpMachine().
// Each check throws with a message that says what to do.

#include "tools/setup/known_cluster.h"
#include "tools/setup/services.h"

#include <functional>

namespace dfs {

void refuseIfClone(Probe& probe, const std::vector<std::string>& cluster, const Daemon& daemon);
// Throws (unsafe) if another process runs, or was seen running, with that daemon's identity.

class Preflight {
 public:
  Preflight(const SetupRequest& request, const Machine& machine, Services& services, Probe& probe,
            KnownCluster& cluster)
      : request_(request),
        machine_(machine),
        nameServer_(machine.nameServer),
        services_(services),
        probe_(probe),
        cluster_(cluster) {}

  void checkMachine(std::optional<ClusterReport> given);
  // `given` is the probe's last answer, from the host of `dfs join HOST`.

  void askGivenHost();  // For a join with an invitation. Call it once the machine has its key.
  const std::optional<ClusterReport>& given() const { return given_; }
  // Returns what the host of `dfs join` has reported, if it answered.

  void throwIfDenied() const;
  // Throws if that host, or the name server that was asked last, has denied access.

  // These need the leader's report:
  void checkCluster(bool joins, bool hasNameServer);
  // `joins` means that this machine's name server is to join the group. `hasNameServer` means that
  // one runs here, with this cluster's data.

  void checkMountedCluster();
  bool isOutdated(const ConfigFile& config) const;
  // Returns true if checkCluster() found that the name servers which `config` lists are all gone.

 private:
  void checkGivenHost();
  void checkInvited(const Uuid& cluster);
  void checkOwnNameServer();
  void refuseSecondCluster();
  void checkDaemon(const Daemon& daemon);
  void checkStoreBelongs(const Daemon& store, const Uuid& cluster);
  void checkAddresses(const ConfigFile& config);
  void checkNameFree(const std::string& kind, const std::function<const ListedDaemon*()>& namesake);
  void checkNewMember(bool leftOut);
  void checkNewStore(const Daemon& store);
  std::string firstUnreachable();
  [[noreturn]] void refuseMounted();

  const SetupRequest& request_;
  const Machine& machine_;
  const Daemon& nameServer_;
  Services& services_;
  Probe& probe_;
  KnownCluster& cluster_;

  std::optional<ClusterReport> given_;
  std::string refusal_;                // Why given_ is not set.
  std::vector<std::string> outdated_;  // The paths of the outdated configuration files.
  std::vector<Uuid> earlierKeys_;  // The clusters for which this machine had a key before this run.
  bool hasOwnData_ = false;        // The machine has data of this cluster that /etc/dfs describes.
};

[[noreturn]] void refuseForeign(const std::string& what);

}  // namespace dfs
