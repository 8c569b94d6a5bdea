#pragma once
// The name servers that this machine has learned of, kept on disk. With them, a mount, gateway or
// command that is configured with host1 alone can start while host1 is down.
//
// Each set of configured addresses has one JSON file in the state directory: $DFS_STATE_DIR, else
// /var/lib/dfs-client for root and ~/.local/state/dfs for others. The files are hints: one that
// cannot be read or written is ignored.
//
// Thread: any; blocks on the disk, but never on a mount of DFS.

#include "common/cluster/leader_link.h"

#include <string>
#include <vector>

namespace dfs {

std::string ownStateDirectory();  // empty for a user without a home

GroupMemory groupMemoryFor(const std::vector<std::string>& configured);
// Reads this user's file, or root's if that is newer. Addresses of Unix sockets neither select the
// file nor are remembered. Nothing is saved for a group whose addresses are all configured, or for
// a single name server.

}  // namespace dfs
