#pragma once
// How a command finds its cluster. It sends no request to a mount, whose servers may be down.
//
// Thread: any. Errors: those of command_failure.h.

#include <optional>
#include <string>
#include <vector>

namespace dfs {

struct Where {
  // The ways to name a cluster, in order of precedence: --root, --nameserver, a path inside a
  // mount, and the configuration.
  std::string root;
  std::vector<std::string> nameservers;
  std::string path;
};

std::vector<std::string> findNameservers(const Where& where);
// If no cluster is named, throws with a message that says how to name one. It also selects the key
// directory of the mount or, unless $DFS_KEYS is set, of the dev cluster.
// REQUIRES: there is no other thread yet.

std::vector<std::string> configuredNameservers();
// Returns the addresses from the environment or client.toml, which may be none.

std::string placeOf(const std::string& path);
// Returns the path in the kernel's canonical form, resolved as far as the DFS mount that contains
// it. Throws (not found) if the path is in no DFS mount.

std::string pathInCluster(const Where& where);
// Returns `where.path` relative to the cluster's root, or "/" if no path is given.

std::optional<std::string> directoryNamed(const Where& where);
// Works like pathInCluster(), but returns nothing for the cluster's root. With --root or
// --nameserver, a path that is in no mount is taken as relative to the cluster's root.

}  // namespace dfs
