#pragma once
// The leader's metrics that have a series for each machine, user or quota. The number of series is
// bounded.
//
// Thread: the loop's.

#include "common/program/metrics.h"
#include "nameserver/session/sessions.h"

namespace dfs {

void addLoadMetrics(const LoadTotals& totals, MetricsWriter& out);
void addQuotaMetrics(Sessions& sessions, MetricsWriter& out);

}  // namespace dfs
