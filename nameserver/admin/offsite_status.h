#pragma once
// Mirrors and backup jobs in the leader's status and metrics.
//
// Thread: the loop's.

#include "common/program/metrics.h"
#include "common/status/cluster.h"
#include "nameserver/session/sessions.h"

namespace dfs {

std::vector<status::Mirror> describeMirrors(const OffsiteSummary& offsite);
std::vector<status::MirroredDirectory> describeMirrored(
    const std::vector<MirroredDirectory>& sources, Time now);
std::vector<status::BackupJob> describeBackupJobs(const OffsiteSummary& offsite);
void addOffsiteMetrics(const OffsiteSummary& offsite, MetricsWriter& out);

}  // namespace dfs
