#pragma once
// The steps of a setup that concern a secure cluster: this machine's key and role, and what `dfs init` prints for the next machines.
//
// Thread: main's; everything here blocks. Owner: setUpMachine(). Errors: those of common/program/command_failure.h.

#include "common/status/security.h"
#include "tools/setup/known_cluster.h"

namespace dfs {

class SecurityClient;

SetupRequest fittedToRole(SetupRequest request, const std::optional<ClusterReport>& given);
// A client, by its invitation or by its key for the given cluster, runs no daemons. Throws (denied) if the request asks for one.

class SecuritySetup {
 public:
  SecuritySetup(const SetupRequest& request, Probe& probe, KnownCluster& cluster)
      : request_(request), probe_(probe), cluster_(cluster) {}

  void enroll(const std::string& mountPoint);
  // With the request's invitation. A mount there that uses an earlier key is unmounted: its session and its root belong to that key.

  // These need the leader's report.
  void applyName();        // of --name, to a server that has its key already
  void findPredecessors(const std::string& store);
  // Other keys of this machine's name that have a store so called. REQUIRES: it has not started here yet.
  void retirePredecessors();  // revokes those that nothing uses, and reports other namesakes
  void checkMode() const;  // `dfs init` leaves no cluster open unless it was told to
  void convertEmbedded();  // if the request asks for it; the daemons are running
  bool isSecure() const { return converted_ || cluster_->security != SecurityMode::OPEN; }
  void printPhrase(bool created);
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
