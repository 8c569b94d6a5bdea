#pragma once
// Checks that background work which cannot finish stays still: while users are idle, what the stores write is bounded by the
// number of blocks that have moved or changed their form.

#include "tests/sim/sim_cluster.h"

namespace dfs {

std::string restlessness(SimCluster& cluster, uint64_t forMs);
// Lets that time pass. Empty: there is none. REQUIRES: idle users, and no faults.

}  // namespace dfs
