#pragma once
// Takes a machine's stores and name server out of the cluster, without losing data.
//
// Thread: main's; everything here blocks, and prints its steps. Errors: those of
// common/program/command_failure.h.
// Invariant: nothing is remembered. Each step starts from what the cluster lists, so a repeated
// command continues an interrupted one.

#include "tools/setup/known_cluster.h"

namespace dfs {

class Retirement {
 public:
  using Filter = std::function<bool(const ListedDaemon&)>;
  Retirement(Probe& probe, KnownCluster& cluster, const Filter& isItsStore,
             const Filter& isItsMember);

  bool isEmpty() const { return stores_.empty() && members_.empty(); }
  void plan();  // Prints the plan. Throws (unsafe) if the cluster cannot do without these daemons.
  void run();

 private:
  std::string order(const ListedDaemon& store, schema::Admin::Order what, bool planOnly);
  void refuseLastReplicas();
  void awaitDrain(const ListedDaemon& store);

  Probe& probe_;
  KnownCluster& cluster_;
  std::vector<ListedDaemon> stores_, members_;
};

std::vector<std::string> withRemembered(std::vector<std::string> nameservers);
// Adds the addresses that this machine remembers for the group of these name servers.

void awaitLeader(Probe& probe, KnownCluster& cluster);  // Throws (unreachable or denied).
void removeMachine(const std::vector<std::string>& nameservers, const std::string& name,
                   bool planOnly);
// Implements `dfs machine remove`: runs a Retirement, and revokes the machine's key.

}  // namespace dfs
