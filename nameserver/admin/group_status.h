#pragma once
// The group of name servers in the status object, the health report and the metrics. Pure
// functions.

#include "common/program/metrics.h"
#include "common/status/cluster.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/group/roles.h"

namespace dfs {

std::vector<status::NameServer> describeNameServers(const GroupFacts& facts);
status::Group describeGroup(const GroupFacts& facts);
void addGroupMetrics(const GroupFacts& facts, MetricsWriter& out);

void addGroupHealth(const GroupFacts& facts, uint64_t nowMs, std::vector<HealthSentence>& all);
// Adds NAMESERVER_DOWN, NAMESERVER_DISK, NAMESERVER_DIVERGED, and the notices NAMESERVER_RESYNCING,
// NO_FAILOVER and UPGRADE_PENDING, as the leader sees them.
void addFailoverHealth(const GroupFacts& facts, const View& view, std::vector<HealthSentence>& all);
// Adds FEW_NAMESERVERS and VOTERS_TOGETHER, where the cluster has the machines to tolerate a
// failure but is not set up to.

status::Health describeHealth(Clock& clock, const std::vector<HealthSentence>& sentences);
std::string sinceText(Clock& clock, uint64_t sinceMs);

struct MemberCondition {
  // The condition of a member that does not serve.
  Uuid cluster = {};
  uint64_t leaderlessMs = 0;
  bool caughtUp = false;
  bool mustRecover = false;
  bool diverged = false;        // As in Pong.
  std::string refusal = {};     // From Follower::refusal().
  bool hasRival = false;        // It must recover because there are two groups (N10).
  bool awaitsUpgrades = false;  // Older members keep the metadata below kServedFormatMin.
};
status::Cluster followerStatus(Clock& clock, const GroupFacts& facts,
                               const MemberCondition& condition);
// Returns the status as this member sees it. It may report NO_QUORUM, NOT_A_MEMBER, GROUP_TOO_OLD,
// GROUP_MUST_RECOVER, NAMESERVER_DIVERGED or NAMESERVER_RESYNCING.

}  // namespace dfs
