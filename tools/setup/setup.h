#pragma once
// `dfs init`, `dfs join` and `dfs node add`: make this machine part of a cluster.
//
// Thread: main's, before any other is started. Errors: those of common/program/command_failure.h.
// Invariants:
//   1. What a failed or interrupted run has added is removed again. Daemons that were set up before
//      stay running.
//   2. Data that was there before is never deleted, and a cluster is created only on a machine
//      without settings of another.
//   3. Each step first looks at what is there, so a repeated run completes one that was killed.
//   4. An invitation is spent after the checks that need no key. The key stays if a later step
//      fails.

#include "common/base/storage_policy.h"
#include "common/crypto/invitation.h"

#include <kj/io.h>

#include <cstdint>
#include <string>
#include <vector>

namespace dfs {

struct StoreRequest {
  std::string data;
  StorageClass storageClass = StorageClass::ANY;  // With ANY, the daemon detects the class.
  std::string name = {};                          // Only `dfs node add` sets this and `port`.
  uint16_t port = 0;
};

struct SetupRequest {
  // A field that is empty or zero takes its value from this machine's settings, or else the
  // default.
  std::vector<std::string> join;         // The cluster's name servers. Empty for `dfs init`.
  std::optional<Invitation> invitation;  // If it is set, `join` has its addresses.
  bool open = false;                     // `dfs init --open`
  std::string name;
  std::string zone;
  std::string advertise;  // A host name or an IP address, without a port.
  uint16_t port = 0;
  std::string nameData;
  std::vector<StoreRequest> stores;
  std::string mountPoint = "/mnt/dfs";
  std::string replicas;
  std::string embedded;  // The data directory of an embedded cluster to take over.
  bool withNameServer = false;
  bool noNameServer = false;
  bool tieBreaker = false;
  bool noStore = false;
  bool newStore = false;
  bool newKey = false;
  bool noMount = false;
  bool noSystemd = false;
  bool onlyStores = false;  // Only the stores in `stores` are set up. addStore() sets this.
  bool isClient = false;
  // The machine's key or invitation is a client's. setUpMachine() sets this.

  bool isInit() const { return join.empty(); }
  bool joinsByHost() const { return !isInit() && !invitation; }
};

kj::AutoCloseFd beginSetup();
// Requires root, removes the DFS_* variables from the environment, and locks out other setups until
// the result is closed.

void setUpMachine(const SetupRequest& request);
// Prints each step on stdout.

void addStore(SetupRequest request);
// Works like setUpMachine(), for request.stores on a machine that is in a cluster. The machine's
// other daemons are left alone.

}  // namespace dfs
