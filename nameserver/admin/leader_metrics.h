#pragma once
// The leader's metrics, in the text format of Prometheus.
//
// Thread: the loop's.

#include "nameserver/admin/cluster_survey.h"
#include "nameserver/admin/group_status.h"
#include "nameserver/backup/backups.h"
#include "nameserver/blocks/block_scan.h"

namespace dfs {

struct MetricSources {
  StripeControl& cluster;
  Queries& queries;
  Sessions& sessions;
  BlockScan& blocks;
  Backups& backups;
};

std::string leaderMetrics(const MetricSources& leader, const ClusterSurvey::Result& survey,
                          const GroupFacts& group, int64_t nowSec);

}  // namespace dfs
