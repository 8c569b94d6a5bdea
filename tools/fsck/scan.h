#pragma once
// Collects the input of `dfs fsck` from a running cluster, and checks it.
//
// The cluster goes on working meanwhile, so what looks wrong is looked at again: daemons are listed before the name server's
// list is read, suspects of both kinds are asked about once more at the end, and only what is still wrong then is told.
//
// Thread: main's. Errors: those of ClusterClient; a store that does not answer is a warning.

#include "tools/admin/cluster_client.h"
#include "tools/fsck/problems.h"

namespace dfs::fsck {

Checked check(ClusterClient& cluster);

std::string textOf(ClusterClient& cluster,
                   const Problem& problem);  // asks for the paths of its files

}  // namespace dfs::fsck
