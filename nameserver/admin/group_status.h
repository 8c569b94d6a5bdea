#pragma once
// The group of name servers in the status object, the health report and the metrics. Pure.

#include "common/program/metrics.h"
#include "common/status/cluster.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/group/roles.h"

namespace dfs {

std::vector<status::NameServer> describeNameServers(const GroupFacts& facts);
status::Group describeGroup(const GroupFacts& facts);
void addGroupMetrics(const GroupFacts& facts, MetricsWriter& out);

void addGroupHealth(const GroupFacts& facts, uint64_t nowMs, std::vector<HealthSentence>& all);
// As the leader sees it: NAMESERVER_DOWN, NAMESERVER_DISK, NAMESERVER_DIVERGED, and the notices NAMESERVER_RESYNCING, NO_FAILOVER, UPGRADE_PENDING.
void addFailoverHealth(const GroupFacts& facts, const View& view, std::vector<HealthSentence>& all);
// Where the machines could tolerate a failure and do not: FEW_NAMESERVERS, VOTERS_TOGETHER.

status::Health describeHealth(Clock& clock, const std::vector<HealthSentence>& sentences);
std::string sinceText(Clock& clock, uint64_t sinceMs);

struct MemberCondition {
  // Of a member that does not serve.
  Uuid cluster = {};
  uint64_t leaderlessMs = 0;
  bool caughtUp = false;
  bool mustRecover = false;
  bool diverged = false;     // as in Pong
  std::string refusal = {};  // Follower::refusal()
  bool hasRival = false;     // why it must recover: there are two groups (N10)
  bool awaitsUpgrades = false;  // Older members keep the metadata below kServedFormatMin.
};
status::Cluster followerStatus(Clock& clock, const GroupFacts& facts,
                               const MemberCondition& condition);
// Its own view: NO_QUORUM, NOT_A_MEMBER, GROUP_TOO_OLD, GROUP_MUST_RECOVER, NAMESERVER_RESYNCING.

}  // namespace dfs
