#pragma once
// How a command finds its cluster. No mount is asked anything: its servers may be away.
//
// Thread: any. Errors: those of command_failure.h.

#include <optional>
#include <string>
#include <vector>

namespace dfs {

struct Where {
  // How a cluster is named, in order of precedence: --root, --nameserver, a path inside a mount, the configuration.
  std::string root;
  std::vector<std::string> nameservers;
  std::string path;
};

std::vector<std::string> findNameservers(const Where& where);
// Throws with a sentence that says how to name one. It also selects the key directory of that mount or, unless $DFS_KEYS is set, of that
// dev cluster. REQUIRES: there is no other thread yet.
std::vector<std::string> configuredNameservers();  // by the environment or client.toml; may be none

std::string placeOf(const std::string& path);
// The path as the kernel names it, up to the mount of DFS that it lies in. Throws (not found) if it is in none.

std::string pathInCluster(const Where& where);
// Where its path lies, from the cluster's root; "/" if it has none.

std::optional<std::string> directoryNamed(const Where& where);
// Likewise, but none if that is the cluster's root. Beside --root or --nameserver, a path that is in no
// mount counts from the root.

}  // namespace dfs
