#pragma once
// Cold data and stripes in the leader's status and metrics. A cluster without them reports nothing.
//
// Thread: any.

#include "common/program/metrics.h"
#include "common/status/cluster.h"
#include "nameserver/session/sessions.h"

namespace dfs {

std::optional<status::Cold> describeCold(const PolicyReport& policy);
std::optional<status::Stripes> describeStripes(const StripeCounts& counts);

void addColdMetrics(const PolicySummary& summary, MetricsWriter& out);
void addStripeMetrics(const StripeCounts& counts, MetricsWriter& out);

}  // namespace dfs
