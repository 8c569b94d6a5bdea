#pragma once
// The steps of a setup that concern a secure cluster: this machine's key and role, and the
// instructions for the next machines that `dfs init` prints.
//
// Thread: main's; everything here blocks. Owner: setUpMachine().
// Errors: those of common/program/command_failure.h.

#include "common/status/security.h"
#include "tools/setup/known_cluster.h"

namespace dfs {

class SecurityClient;

SetupRequest fittedToRole(SetupRequest request, const std::optional<ClusterReport>& given);
// Removes the daemons from the request if this machine is a client, according to its invitation or
// to its key for the given cluster. Throws (denied) if a client's request asks for a daemon.

class SecuritySetup {
 public:
  SecuritySetup(const SetupRequest& request, Probe& probe, KnownCluster& cluster)
      : request_(request), probe_(probe), cluster_(cluster) {}

  void enroll(const std::string& mountPoint);
  // Gets a key with the request's invitation. A mount at `mountPoint` that uses an earlier key is
  // unmounted, because its session and its root belong to that key.

  // These need the leader's report:
  void applyName();  // Applies --name to a server that has its key already.
  void findPredecessors(const std::string& store);
  // Finds the other keys with this machine's name that have a store called `store`.
  // REQUIRES: that store has not started here yet.

  void retirePredecessors();
  // Revokes those of these keys that nothing uses, and reports other keys with the same name.

  void checkMode() const;  // Throws if `dfs init` would leave the cluster open without --open.
  void convertEmbedded();
  // Makes an adopted embedded cluster secure, if the request asks for that. REQUIRES: the daemons
  // are running.

  bool isSecure() const { return converted_ || cluster_->security != SecurityMode::OPEN; }
  void printPhrase(bool created);
  // For an init, prints the recovery phrase if this run has `created` or converted the cluster, and
  // otherwise says which command prints it.

  void printNextStep();

 private:
  std::vector<status::Machine> namesakes();
  SecurityClient connect();
  std::string machineName() const;

  const SetupRequest& request_;
  Probe& probe_;
  KnownCluster& cluster_;
  std::vector<MachineId> predecessors_;
  bool converted_ = false;
};

}  // namespace dfs
