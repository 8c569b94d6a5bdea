#pragma once
// Collects the input of `dfs fsck` from a running cluster, and checks it.
//
// The cluster goes on working meanwhile, so whatever looks wrong is checked again. The stores'
// blocks are listed before the name server's list is read. If there are problems, the whole check
// is repeated, for up to three rounds, and only those that every round has found are reported.
//
// Thread: main's. Errors: those of ClusterClient; a store that does not answer is a warning.

#include "tools/admin/cluster_client.h"
#include "tools/fsck/problems.h"

namespace dfs::fsck {

Checked check(ClusterClient& cluster);

std::string textOf(ClusterClient& cluster, const Problem& problem);
// Describes the problem. It asks the name server for the paths of the affected files.

}  // namespace dfs::fsck
