#pragma once
// Sends the repairs of `dfs fsck --repair` to the servers. The servers check each step again
// themselves, so an outdated plan does no harm.
//
// Thread: main's.

#include "tools/admin/cluster_client.h"
#include "tools/fsck/repair_plan.h"

namespace dfs::fsck {

struct BadCopies {
  uint64_t replicas = 0, fragments = 0;
};

BadCopies readAllCopies(ClusterClient& cluster);
// Has all stores verify their replicas and fragments, in parallel, and returns how many are bad.
// The stores replace the bad ones. A store that does not answer is named on stderr.

void repair(ClusterClient& cluster, const View& view, const Repairs& repairs);
// The next check finds again whatever could not be repaired.

}  // namespace dfs::fsck
