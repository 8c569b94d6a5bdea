#pragma once
// What commands require of a name server's status.
//
// Thread: main's.

#include "tools/dfs/verb.h"

namespace dfs {

void requireGroup(const status::Cluster& status);   // throws if the server is too old to form one
void requireLeader(const status::Cluster& status);  // throws (unreachable) with the reason

status::Cluster groupStatus(ClusterClient& cluster);  // with or without a leader; requires a group

}  // namespace dfs
