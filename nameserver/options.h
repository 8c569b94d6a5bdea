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
  std::vector<std::string>
      advertise;     // where others call it, for the status object; none: where it listens
  std::string http;  // where its status pages are; for the status object only
  std::vector<std::string> join;  // members of the group that it joins if its directory is empty
  bool tieBreaker = false;
  uint32_t nodesExpected = 1;
  uint64_t replaceAfterMs = ClusterOptions().replaceAfterMs;
  uint64_t resumeAfterMs = ClusterOptions().resumeAfterMs;
  BackupOptions backups = {};
  uint32_t keepGraceSec = 3'600;  // how long short-lived files are kept (P2); not 0
  bool create = false;
  // Of the cluster that `create` makes:
  uint8_t replicas = 0;        // 0: auto
  bool replicasGiven = false;  // warn if an existing cluster has another count
  uint32_t rootUid = 0;
  uint32_t rootGid = 0;
  uint32_t rootMode = 0755;
  uint32_t blockBytes = kBlockBytes;
  bool delaysNames = false;
  uint32_t keepDays = kKeepDays;
  uint32_t format = kNameStoreFormat;  // Tests of upgrades choose a lower one.
  ReplicatorOptions log = {};
  size_t changeLogBytes = kChangeLogBytes;
  std::optional<Founding> founding = {};  // none: it is open
  std::function<std::vector<std::string>()> currentAddresses = {};  // of `advertise` (N11)
};

}  // namespace dfs
