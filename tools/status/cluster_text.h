#pragma once
// The output of `dfs status`. Sections that the server does not report are left out.
//
// Thread: any; values only.

#include "common/status/cluster.h"

namespace dfs {

constexpr const char* kOnlyAFollowerAnswers =
    "only a follower answers, and it does not know the state of the stores; try again, or check "
    "the network to the leader";

std::string placementText(const status::Policies& policies);  // "3.0 MiB misplaced, ..."
std::string clusterText(const status::Cluster& cluster);

}  // namespace dfs
