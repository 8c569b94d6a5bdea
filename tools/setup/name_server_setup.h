#pragma once
// The steps of a setup that concern this machine's name server.
//
// Thread: main's; everything here blocks.
// Owner: setUpMachine(). The object outlives Rollback::run().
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

  void createCluster(const std::string& replicas, bool secure);
  // An empty `replicas` means the default.

  void resume(const std::optional<ClusterReport>& expected);
  // Starts the name server on the data that it has. Throws if that data belongs to another cluster
  // than `expected`.

  const std::optional<ClusterReport>& own() const { return own_; }
  // Returns what the name server reported once it had started, or nothing if it does not run.

  // These need the leader's report:
  bool isLeftOut() const { return own_ && ownMember() == nullptr; }
  void retire(bool joinsAgain);
  // Stops a name server that isLeftOut() of the group, and moves its data aside.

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
