#pragma once
// Explains why a simulated cluster is not healthy. Each function checks one aspect, and returns an
// empty string if that aspect is healthy.
//
// Thread: the simulator's.

#include "tests/sim/sim_cluster.h"

namespace dfs {

std::string membershipTrouble(SimCluster& cluster);
// Checks the group of name servers, and assumes that all its members are running.

std::string replicaTrouble(SimCluster& cluster, uint32_t store, bool lostWritesExpected);
// Checks one store for bad replicas. REQUIRES: the store is ready.
std::string chainTrouble(SimCluster& cluster);  // Requests the view, so virtual time passes.

}  // namespace dfs
