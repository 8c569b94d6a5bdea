#pragma once
// What `dfs fsck --repair` has the servers do. They judge each step again themselves, so a plan that has become old does no harm.
//
// Thread: main's.

#include "tools/admin/cluster_client.h"
#include "tools/fsck/repair_plan.h"

namespace dfs::fsck {

struct BadCopies {
  uint64_t replicas = 0, fragments = 0;
};

BadCopies readAllCopies(ClusterClient& cluster);
// On all stores at once. How many are bad; their stores replace them. A store that does not answer is named on stderr.

void repair(ClusterClient& cluster, const View& view, const Repairs& repairs);
// What could not be done the next check finds again.

}  // namespace dfs::fsck
