#pragma once
// Which daemons still run an older version: an upgrade restarts none.
//
// Thread: main's.

#include "tools/dfs/verb.h"

namespace dfs {

struct DaemonVersion {
  std::string kind;     // "nameserver", "store" or "gateway"
  std::string name;     // of a gateway: its host
  std::string title;    // "store store1 on host1"
  std::string version;  // empty: it does not answer
  uint32_t format = 0;  // of a name server: the highest metadata format that it reads
};

std::vector<DaemonVersion> daemonVersions(ClusterClient& cluster, const status::Cluster& status);
// The leader does not know the versions of the stores, so this asks them, for half a second at most.
std::string newestVersion(const std::vector<DaemonVersion>& daemons);  // or this program's

std::optional<status::Issue> olderDaemonsNotice(ClusterClient& cluster,
                                                const status::Cluster& status);
// OLDER_VERSION, if any is older than this program or than another one.

}  // namespace dfs
