#pragma once
// The storage classes and policies in the leader's status and metrics (J8).
//
// Thread: the loop's.

#include "common/program/metrics.h"
#include "common/status/cluster.h"
#include "nameserver/blocks/old_data_meter.h"
#include "nameserver/cluster/cluster_roles.h"
#include "nameserver/session/sessions.h"

namespace dfs {

std::vector<status::ClassSpace> describeClasses(Placement& cluster, Queries& queries,
                                                const OldDataMeter& meter, const Space& whole);
// `whole` is the space of the default policy.

void addClassMetrics(const std::vector<status::ClassSpace>& classes, MetricsWriter& out);
// Adds nothing unless there are stores of both classes.

std::optional<status::Policies> describePolicies(const PolicySummary& summary);
void addPolicyMetrics(const PolicySummary& summary, MetricsWriter& out);

}  // namespace dfs
