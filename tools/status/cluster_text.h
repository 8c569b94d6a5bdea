#pragma once
// The output of `dfs status`. Sections that the server does not report are left out.
//
// Thread: any; values only.

#include "common/status/cluster.h"

namespace dfs {

std::string clusterText(const status::Cluster& cluster);

}  // namespace dfs
