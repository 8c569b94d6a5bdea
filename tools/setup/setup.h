#pragma once
// `dfs init` and `dfs join`: make this machine part of a cluster.
//
// Thread: main's, before any other is started. Errors: those of common/program/command_failure.h.
// Invariants:
//   1. What a failed or interrupted run has added is removed again. Daemons that were set up before stay running.
//   2. Data that was there before is never deleted, and a cluster is created only on a machine without settings of another.
//   3. Each step first looks at what is there, so a repeated run completes one that was killed.
//   4. An invitation is spent after the checks that need no key. The key stays if a later step fails.

#include "common/crypto/invitation.h"

#include <kj/io.h>

#include <cstdint>
#include <string>
#include <vector>

namespace dfs {

struct SetupRequest {
  // Empty or 0: as this machine's settings say, else the default.
  std::vector<std::string> join;  // name servers of the cluster; none: `dfs init`
  std::optional<Invitation> invitation;  // `join` has its addresses
  bool open = false;                     // `dfs init --open`
  std::string name;
  std::string zone;
  std::string advertise;  // a host name or an IP address, without a port
  uint16_t port = 0;
  std::string nameData;
  std::string storeData;
  std::string mountPoint = "/mnt/dfs";
  std::string replicas;
  std::string embedded;  // the data directory of an embedded cluster to take over
  bool withNameServer = false;
  bool noNameServer = false;
  bool tieBreaker = false;
  bool noStore = false;
  bool newStore = false;
  bool newKey = false;
  bool noMount = false;
  bool noSystemd = false;
  bool isClient = false;  // by its key or invitation; setUpMachine() finds that out

  bool isInit() const { return join.empty(); }
  bool joinsByHost() const { return !isInit() && !invitation; }
};

kj::AutoCloseFd beginSetup();
// Requires root, clears the environment of settings, and locks out other setups until the result goes.

void setUpMachine(const SetupRequest& request);
// Prints each step on stdout.

}  // namespace dfs
