#pragma once
// The simulator's fsck. It lets virtual time pass.

#include "tests/sim/sim_cluster.h"

namespace dfs {

std::vector<std::string> checkCluster(SimCluster& cluster, bool lostWritesExpected);
// Returns the problems that it finds by running the name server's check, by comparing the replicas
// of every block, and by searching for blocks that no metadata references or that remain on a store
// which has left their chain.

}  // namespace dfs
