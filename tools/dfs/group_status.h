#pragma once
// What commands require of a name server's status.
//
// Thread: main's.

#include "tools/dfs/verb.h"

namespace dfs {

void requireLeader(const status::Cluster& status);
// Throws with kExitUnreachable and the reason, unless the status comes from a leader.

}  // namespace dfs
