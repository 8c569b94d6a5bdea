#pragma once
// Tells the name server that a mount's process has died: then others need not wait until it has been silent for long enough.
//
// Thread: main's, of a process of its own. Owner: the guard (guard.h), which becomes that process.

#include "common/base/ids.h"
#include "common/cluster/leader_link.h"

#include <string>
#include <vector>

namespace dfs {

inline constexpr char kLastWord[] = "--died";  // the first argument of dfs-mount, as the guard calls it

void tellDeath(SessionId session, const std::vector<std::string>& nameservers,
               GroupMemory memory = {});
// Tries for as long as that saves anybody time.

}  // namespace dfs
