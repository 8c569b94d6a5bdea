#pragma once
// Why a simulated cluster is not healthy. Each function returns an empty string if its part is.
//
// Thread: the simulator's.

#include "tests/sim/sim_cluster.h"

namespace dfs {

std::string membershipTrouble(SimCluster& cluster);  // of a group whose members all run
std::string replicaTrouble(SimCluster& cluster, uint32_t store, bool lostWritesExpected);
// REQUIRES: that store is ready.
std::string chainTrouble(SimCluster& cluster);  // asks for the view, so virtual time passes

}  // namespace dfs
