#pragma once
// The settings of a name server.

#include "nameserver/access/access_changes.h"
#include "nameserver/backup/backups.h"
#include "nameserver/meta/changes/change_log.h"
#include "nameserver/raft/raft_replicator.h"

#include <string>
#include <vector>

namespace dfs {

struct NameServerOptions {
  std::string id = "name1";
  std::vector<std::string> listen = {"127.0.0.1:7400"};
  std::vector<std::string> advertise;
  // The addresses at which others reach this server, as listed in the group's configuration and in
  // the status. If there are none, the addresses on which it listens are used.

  std::string http;  // The address of the status pages, for the status object only.
  std::vector<std::string> join;
  // Members of the group that this server joins if its data directory is empty.

  bool tieBreaker = false;
  uint32_t nodesExpected = 1;
  uint64_t replaceAfterMs = ClusterOptions().replaceAfterMs;
  uint64_t resumeAfterMs = ClusterOptions().resumeAfterMs;
  BackupOptions backups = {};
  uint32_t keepGraceSec = 3'600;  // How long short-lived files are kept (P2). It must not be 0.
  bool create = false;

  // The settings of the cluster that `create` makes:
  uint8_t replicas = 0;        // Zero means auto.
  bool replicasGiven = false;  // If true, an existing cluster with another count causes a warning.
  uint32_t rootUid = 0;
  uint32_t rootGid = 0;
  uint32_t rootMode = 0755;
  uint32_t blockBytes = kBlockBytes;
  bool delaysNames = false;
  uint32_t keepDays = kKeepDays;
  uint32_t format = kNameStoreFormat;  // Tests of upgrades choose a lower one.
  ReplicatorOptions log = {};
  size_t changeLogBytes = kChangeLogBytes;
  std::optional<Founding> founding = {};  // If unset, the cluster is open, not secure.
  std::function<std::vector<std::string>()> currentAddresses = {};
  // Returns the current values of the addresses in `advertise`, which may change (N11).
};

}  // namespace dfs
