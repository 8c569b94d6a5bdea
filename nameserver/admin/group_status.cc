#include "nameserver/admin/group_status.h"

#include "common/cluster/versions.h"
#include "common/net/access.h"
#include "common/net/host_port.h"
#include "common/program/config.h"
#include "common/text/time_text.h"

#include <format>
#include <set>

namespace dfs {
namespace {

status::NameServerState stateOf(const GroupFacts& facts, const MemberInfo& member) {
  using State = status::NameServerState;
  auto& progress = facts.of(member);
  // Followers hear only the leader.
  bool known = facts.leader == 0 || facts.leader == facts.self;
  if (!progress.reachable) return known ? State::UNREACHABLE : State::UNKNOWN;
  if (progress.pong.diverged) return State::DIVERGED;
  if (progress.pong.diskTrouble) return State::DISK_TROUBLE;
  return progress.resyncing ? State::RESYNCING : State::ONLINE;
}

int toleratedOf(const GroupFacts& facts) {
  if (facts.leader != facts.self) return 0;
  // The others may not know of a new voter until the change is committed.
  return std::max(0, failuresTolerated(facts) - (facts.committed ? 0 : 1));
}

std::string toleranceText(const GroupFacts& facts) {
  auto tolerated = toleratedOf(facts);
  if (tolerated == 0) return "if one more voter fails, all calls wait";
  return "the group tolerates " + std::to_string(tolerated) + " more " +
         (tolerated == 1 ? "failure" : "failures");
}

HealthSentence divergence(const std::string& name, uint64_t sinceMs) {
  return {true,
          "NAMESERVER_DIVERGED",
          name +
              " (name server) has newer metadata than the leader, whose disk was restored from an "
              "older copy",
          "it does not follow the leader, and keeps what it has",
          "",
          "to keep the newer metadata, stop all other name servers and run `dfs group recover`; to "
          "discard it, empty the data directory of " +
              name + " and run `dfs join` there (or start it with --join)",
          sinceMs};
}

HealthSentence noQuorum(const GroupFacts& facts, uint64_t sinceMs) {
  std::set<std::string> unheard;
  size_t heard = 0;
  for (auto& member : facts.configuration.members) {
    if (!member.voter) continue;
    heard += facts.of(member).reachable;
    if (!facts.of(member).reachable) unheard.insert(member.name);
  }
  auto what = "the name servers have no leader: this one reaches " + std::to_string(heard) +
              " of " + std::to_string(facts.configuration.voters()) + " voters, and " +
              std::to_string(facts.configuration.quorum()) + " are needed";
  for (auto& name : unheard) what += (name == *unheard.begin() ? "; unreachable: " : ", ") + name;
  return {true,
          "NO_QUORUM",
          what,
          "all calls wait; nothing is lost",
          "a leader is elected as soon as a quorum is back",
          "start the missing name servers, or repair the network or their disks; if a majority is "
          "lost for "
          "good, run `dfs group recover`",
          sinceMs};
}

std::vector<HealthSentence> ownHealth(uint64_t nowMs, const GroupFacts& facts,
                                      const MemberCondition& condition) {
  auto sinceMs = nowMs - condition.leaderlessMs;
  if (isRevocation(condition.refusal)) {
    return {{true, "NOT_A_MEMBER", "this machine was revoked", "the others serve without it", "",
             "to use it again, run `dfs join` with a new invitation", sinceMs}};
  }
  if (condition.awaitsUpgrades) {
    return {{true, "GROUP_TOO_OLD",
             std::format("the metadata still has format {}, because other name servers are older",
                         facts.format),
             "requests wait",
             std::format("a leader of this version raises it once a majority runs {} or later",
                         kPreviousRelease),
             "install the new version on the other name servers, and restart them", sinceMs}};
  }
  if (condition.mustRecover && condition.hasRival) {
    return {
        {true, "GROUP_MUST_RECOVER",
         "after `dfs group recover` or `dfs load`, this cluster has two groups of name servers",
         "this group serves nobody, and keeps its metadata", "",
         "if the other group serves, run `dfs join` with one of its machines here. If both have "
         "halted, each has changes that the other lacks: stop the name servers and stores of "
         "the side to discard, and run `dfs group recover` on the side to keep",
         nowMs}};
  }
  if (!condition.refusal.empty()) {
    return {{true, "NOT_A_MEMBER", "this name server is not a member: " + condition.refusal,
             "the others serve without it", "",
             "run `dfs join` on its machine; by hand: stop it, and to use it again, empty its data "
             "directory and start it with --join",
             sinceMs}};
  }
  if (condition.mustRecover) {
    return {{true, "GROUP_MUST_RECOVER",
             "a store or client has seen newer metadata than this group of name servers has",
             "all calls wait", "",
             "if other name servers have the newer metadata, stop this one, empty its data "
             "directory and start it with --join; if all were restored from older copies, run `dfs "
             "group recover` to continue without the later changes",
             nowMs}};
  }
  if (condition.diverged)
    return {divergence(facts.configuration.find(facts.self) == nullptr
                           ? "this"
                           : facts.configuration.find(facts.self)->name,
                       sinceMs)};
  if (facts.leader == 0) return {noQuorum(facts, sinceMs)};
  if (condition.caughtUp) return {};
  return {{true, "NAMESERVER_RESYNCING", "this name server is catching up", "it cannot serve yet",
           "it applies the log or loads a snapshot", "none needed", nowMs}};
}

bool sharesMachine(const MemberInfo& member, const NodeInfo& store) {
  auto firstHost = [](const std::vector<std::string>& addresses) {
    return addresses.empty() ? "" : hostOf(callableFromAnywhere(addresses)[0]);
  };
  return member.name == store.host || firstHost(member.addresses) == firstHost(store.addresses);
}

}  // namespace

std::vector<status::NameServer> describeNameServers(const GroupFacts& facts) {
  using status::NameServerRole;
  std::vector<status::NameServer> all;
  for (auto& member : facts.configuration.members) {
    auto& progress = facts.of(member);
    all.push_back({.name = member.name,
                   .member = member.id,
                   .leading = member.id == facts.leader,
                   .role = member.voter ? NameServerRole::VOTER : NameServerRole::STANDBY,
                   .tieBreaker = member.tieBreaker,
                   .state = stateOf(facts, member),
                   .term = progress.pong.term,
                   .applied = progress.pong.applied,
                   .durable = progress.pong.durable,
                   .logBytes = progress.pong.logBytes,
                   .lagEntries = progress.lagEntries,
                   .silentMs = progress.silentMs,
                   .version = progress.pong.version,
                   .format = progress.pong.format,
                   .http = member.http,
                   .addresses = member.addresses});
  }
  return all;
}

status::Group describeGroup(const GroupFacts& facts) {
  status::Group group{.members = facts.configuration.members.size(),
                      .voters = facts.configuration.voters(),
                      .quorum = facts.leader != 0,
                      .format = facts.format,
                      .formatMax = upgradeFormat(facts)};
  if (auto leader = facts.configuration.find(facts.leader)) group.leader = leader->name;
  if (facts.leader == facts.self || facts.leader == 0) group.tolerates = toleratedOf(facts);
  return group;
}

void addGroupMetrics(const GroupFacts& facts, MetricsWriter& out) {
  bool leading = facts.leader == facts.self;
  out.gauge("dfs_nameserver_leading", "1 while this server is the leader", leading);
  out.gauge("dfs_nameserver_has_leader", "1 while this server knows a leader", facts.leader != 0);
  out.gauge("dfs_nameserver_members", "Name servers in the group",
            facts.configuration.members.size());
  out.gauge("dfs_nameserver_voters", "Members that count toward the quorum",
            facts.configuration.voters());
  auto& own = facts.progress.at(facts.self).pong;
  out.gauge("dfs_nameserver_term", "Current Raft term", own.term);
  out.gauge("dfs_nameserver_applied_index", "Last applied entry", own.applied);
  out.gauge("dfs_nameserver_durable_index", "Last log entry persisted in the metadata database",
            own.durable);
  out.gauge("dfs_nameserver_log_bytes", "Size of the log in bytes", own.logBytes);
  if (!leading) return;
  out.gauge("dfs_nameserver_failures_tolerated", "Further voter failures that the group tolerates",
            toleratedOf(facts));
  auto perMember = [&](const char* name, const char* help, auto valueOf) {
    for (auto& member : facts.configuration.members) {
      out.gauge(name, help, valueOf(facts.of(member)),
                MetricsWriter::label("member", member.name) + "," +
                    MetricsWriter::label("id", std::to_string(member.id)));
    }
  };
  perMember("dfs_nameserver_member_up", "1 while the member answers the leader",
            [](auto& progress) { return progress.reachable; });
  perMember("dfs_nameserver_member_lag_entries", "Committed entries that the member lacks",
            [](auto& progress) { return progress.lagEntries; });
}

void addGroupHealth(const GroupFacts& facts, uint64_t nowMs, std::vector<HealthSentence>& all) {
  auto& members = facts.configuration.members;
  std::set<std::string> versions;
  for (auto& member : members) {
    auto& progress = facts.of(member);
    if (progress.reachable) versions.insert(progress.pong.version);
    if (member.id == facts.self) continue;
    if (!progress.reachable) {
      all.push_back(
          {false, "NAMESERVER_DOWN", member.name + " (name server) is unreachable",
           toleranceText(facts),
           progress.resyncing ? "it was sent a snapshot, and does not answer while it loads that"
                              : "it catches up when it returns",
           "start it; if its disk is lost, run `dfs join` there (or start it with --join); if "
           "it is gone for good: `dfs group remove " +
               member.name + "`",
           nowMs - progress.silentMs});
    } else if (progress.pong.diverged) {
      all.push_back(divergence(member.name, 0));
    } else if (progress.pong.diskTrouble) {
      all.push_back({false, "NAMESERVER_DISK",
                     member.name + " (name server) has a full or hung disk", toleranceText(facts),
                     "it does not lead, and catches up when its disk works again",
                     "free some space on that disk, or replace it", 0});
    } else if (progress.resyncing) {
      all.push_back({false, "NAMESERVER_RESYNCING",
                     member.name + " (name server) is resyncing: " +
                         std::to_string(progress.lagEntries) + " entries remaining",
                     "it cannot lead yet", "", "none needed", 0, true});
    }
  }
  if (members.size() == 2) {
    all.push_back(
        {false, "NO_FAILOVER", "two name servers cannot fail over by themselves",
         "the standby has a copy of the metadata, but all calls wait while the voter is down", "",
         "add a third: run `dfs invite server`, then on a small machine `dfs join INVITATION "
         "--tie-breaker` (in an open cluster: `dfs join HOST --tie-breaker`)",
         0, true});
  }
  if (members.size() > 1 && (versions.size() > 1 || upgradeFormat(facts) > facts.format)) {
    all.push_back({false, "UPGRADE_PENDING", "an upgrade of the name servers is not finished",
                   "features that need a newer metadata format are off", "",
                   "`dfs upgrade status` says what is left", 0, true});
  }
}

void addFailoverHealth(const GroupFacts& facts, const View& view,
                       std::vector<HealthSentence>& all) {
  auto& members = facts.configuration.members;
  std::set<std::string> spare;
  std::map<std::string, std::set<MemberId>> votersIn;  // by zone
  for (auto& entry : view.nodes) {
    auto& store = entry.second;
    if (!store.online || store.role.duty == Duty::DRAINING || onlyItCalls(store.addresses))
      continue;
    auto member =
        std::ranges::find_if(members, [&](auto& one) { return sharesMachine(one, store); });
    if (member == members.end()) spare.insert(store.host);
    if (store.zone.empty()) continue;
    auto& voters = votersIn[store.zone];
    if (member != members.end() && member->voter) voters.insert(member->id);
  }
  constexpr size_t kForFailover = 3;
  auto leader = callableFromAnywhere(facts.configuration.find(facts.self)->addresses);
  auto address = leader.empty() ? "HOST" : leader[0];
  auto command = "`dfs join " + address + " --with-nameserver`";
  if (members.size() < kForFailover && members.size() + spare.size() >= kForFailover) {
    auto hosts = *spare.begin() + (members.size() == 1 ? " and " + *++spare.begin() : "");
    // A cluster that never had a second name server was set up that way.
    all.push_back({false, "FEW_NAMESERVERS",
                   "the cluster has the machines for three name servers, but runs " +
                       std::to_string(members.size()),
                   "if the voter fails, all calls wait", "", "on " + hosts + " run " + command, 0,
                   facts.configuration.group == 0});
    all.back().hide(address);
  }
  if (members.size() < kForFailover || votersIn.size() < kForFailover) return;
  for (auto& [zone, voters] : votersIn) {
    if (voters.size() < facts.configuration.quorum()) continue;
    all.push_back({false, "VOTERS_TOGETHER", "zone " + zone + " has a majority of the voters",
                   "if it fails, all calls wait", "",
                   "in a zone without a name server run " + command +
                       ", then `dfs group remove` for one in this zone",
                   0});
    all.back().hide(address);
  }
}

std::string sinceText(Clock& clock, uint64_t sinceMs) {
  auto time = clock.wallTime();
  auto now = clock.bootMs();
  if (sinceMs < now) time.sec -= static_cast<int64_t>((now - sinceMs) / 1000);
  return isoTime(time.sec);
}

status::Health describeHealth(Clock& clock, const std::vector<HealthSentence>& sentences) {
  using status::HealthState;
  status::Health health{.state = HealthState::OK};
  bool critical = false;
  for (auto& s : sentences) {
    critical = critical || s.critical;
    auto& listed = s.notice ? health.notices : health.issues;
    listed.push_back({.code = s.code,
                      .critical = s.critical,
                      .what = s.what,
                      .effect = s.effect,
                      .since = s.sinceSec != 0 ? isoTime(s.sinceSec) : sinceText(clock, s.sinceMs),
                      .doing = s.doing,
                      .advice = s.advice,
                      .stores = s.stores,
                      .confidential = s.confidential});
  }
  if (!health.issues.empty()) health.state = critical ? HealthState::CRITICAL : HealthState::WARN;
  return health;
}

status::Cluster followerStatus(Clock& clock, const GroupFacts& facts,
                               const MemberCondition& condition) {
  return {.version = versionText(),
          .settings = {.uuid = condition.cluster},
          .ready = condition.caughtUp,
          .health = describeHealth(clock, ownHealth(clock.bootMs(), facts, condition)),
          .nameservers = describeNameServers(facts),
          .group = describeGroup(facts)};
}

}  // namespace dfs
