#pragma once
// Checks that background work which cannot finish does not keep writing. While users are idle, the
// bytes that the stores write are bounded by the number of blocks that have moved or have changed
// between replicas and fragments.

#include "tests/sim/sim_cluster.h"

namespace dfs {

std::string restlessness(SimCluster& cluster, uint64_t forMs);
// Lets `forMs` pass, and describes the excess writes. Returns "" if there are none.
// REQUIRES: users are idle, and no faults occur.

}  // namespace dfs
