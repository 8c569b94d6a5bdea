#pragma once
// The storage classes in the leader's status and metrics (J8).
//
// Thread: the loop's.

#include "common/program/metrics.h"
#include "common/status/cluster.h"
#include "nameserver/cluster/cluster.h"

namespace dfs {

std::vector<status::ClassSpace> describeClasses(Cluster& cluster, const Space& whole);
// whole: the space of the default policy.

void addClassMetrics(const std::vector<status::ClassSpace>& classes, MetricsWriter& out);
// Nothing unless there are stores of both.

}  // namespace dfs
