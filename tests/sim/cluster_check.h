#pragma once
// The simulator's fsck. It lets virtual time pass.

#include "tests/sim/sim_cluster.h"

namespace dfs {

std::vector<std::string> checkCluster(SimCluster& cluster, bool lostWritesExpected);
// The problems found by the name server's check, by comparing the replicas of every block, and by
// searching for blocks that nobody names or that their chain has left.

}  // namespace dfs
