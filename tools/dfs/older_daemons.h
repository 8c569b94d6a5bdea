#pragma once
// Finds the daemons that still run an older version, since an upgrade restarts no daemon.
//
// Thread: main's.

#include "tools/dfs/verb.h"

namespace dfs {

struct DaemonVersion {
  std::string kind;     // "nameserver", "store" or "gateway"
  std::string name;     // For a gateway, this is its host.
  std::string title;    // For example, "store store1 on host1".
  std::string version;  // Empty if the daemon does not answer.
  uint32_t format = 0;  // For a name server, the highest metadata format that it reads.
};

std::vector<DaemonVersion> daemonVersions(ClusterClient& cluster, const status::Cluster& status);
// The leader does not know the versions of the stores, so this asks the stores, for half a second
// at most.
std::string newestVersion(const std::vector<DaemonVersion>& daemons);
// Returns the newest version among the daemons and this program.

std::optional<status::Issue> olderDaemonsNotice(ClusterClient& cluster,
                                                const status::Cluster& status);
// Returns the notice OLDER_VERSION if a daemon is older than this program or another daemon.

}  // namespace dfs
