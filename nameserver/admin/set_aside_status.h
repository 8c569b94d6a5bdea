#pragma once
// What the status reports about block versions that may have been synced, but that their chains
// lack (C17, B14).
//
// Thread: the loop's. It reads a bounded number of records.

#include "nameserver/cluster/cluster_roles.h"

namespace dfs {

void addSetAsideHealth(StoreAccess& cluster, Kv& kv, Queries& queries,
                       std::vector<HealthSentence>& all);
// Adds VERSIONS_SET_ASIDE and the notice FILES_ROLLED_BACK. Both name the first affected files.

}  // namespace dfs
