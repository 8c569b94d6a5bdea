#pragma once
// The steps of a setup that concern this machine's name server.
//
// Thread: main's; everything here blocks. Owner: setUpMachine(); it outlives the rollback's run.
// Errors: those of common/program/command_failure.h.

#include "tools/setup/known_cluster.h"
#include "tools/setup/starter.h"

namespace dfs {

class NameServerSetup {
 public:
  NameServerSetup(Daemon& nameServer, Services& services, Probe& probe, KnownCluster& cluster,
                  Rollback& rollback)
      : nameServer_(nameServer),
        services_(services),
        probe_(probe),
        cluster_(cluster),
        rollback_(rollback),
        starter_(services, rollback) {}

  void createCluster(const std::string& replicas, bool secure);  // replicas: empty for the default
  void resume(const std::optional<ClusterReport>& expected);
  // Starts it on the data that it has. Throws if that belongs to another cluster than `expected`.
  const std::optional<ClusterReport>& own() const { return own_; }
  // What it said when it had started. None: it does not run.

  // These need the leader's report.
  bool isLeftOut() const { return own_ && ownMember() == nullptr; }
  void retire(bool joinsAgain);  // one that is left out
  void joinGroup();

 private:
  void awaitOwnAnswer();
  const ListedDaemon* ownMember() const;
  void withdrawMember(const std::vector<ListedDaemon>& before);

  Daemon& nameServer_;
  Services& services_;
  Probe& probe_;
  KnownCluster& cluster_;
  Rollback& rollback_;
  DaemonStarter starter_;
  std::optional<ClusterReport> own_;
};

}  // namespace dfs
