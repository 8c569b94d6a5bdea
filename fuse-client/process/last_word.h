#pragma once
// Tells the name server that a mount's process has died, so that others need not wait for its
// session to time out.
//
// Thread: the main thread of a separate process. Owner: the guard (guard.h), which becomes that
// process.

#include "common/base/ids.h"
#include "common/cluster/leader_link.h"

#include <string>
#include <vector>

namespace dfs {

inline constexpr char kLastWord[] = "--died";
// The first argument of dfs-mount when the guard executes it.

void tellDeath(SessionId session, const std::vector<std::string>& nameservers,
               GroupMemory memory = {});
// Retries until the session would have timed out anyway.

}  // namespace dfs
