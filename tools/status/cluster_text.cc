#include "tools/status/cluster_text.h"

#include "common/text/cold_text.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "common/text/table_text.h"
#include "common/text/time_text.h"
#include "tools/status/group_text.h"

#include <iomanip>
#include <sstream>
#include <utility>

namespace dfs {
namespace {

std::string upper(std::string text) {
  for (auto& c : text) c = static_cast<char>(toupper(c));
  return text;
}

std::string freeText(uint64_t free, uint64_t total) {
  return sizeText(free) + " of " + sizeText(total) + " free";
}

std::string latencyText(const status::Latency& latency) {
  if (!latency.responseMs) return "";
  std::ostringstream out;
  out << std::fixed << std::setprecision(1) << "latency " << *latency.responseMs << " ms";
  if (latency.diskMs) out << ", disk " << *latency.diskMs << " ms";
  return out.str();
}

std::string misplacedText(uint64_t bytes, uint64_t underReplicatedBytes) {
  auto text = sizeText(bytes) + " misplaced";
  if (underReplicatedBytes == 0) return text;
  return text + ", " + sizeText(underReplicatedBytes) + " of it with too few replicas";
}

void printClasses(std::ostream& out, const std::vector<status::ClassSpace>& classes) {
  for (auto& one : classes) {
    out << "  " << alignLeft(shown(one.name), 7) << freeText(one.bytesFree, one.bytes) << " on "
        << counted(one.stores, "store", "stores") << (one.full ? ", full" : "") << "\n";
  }
}

void printPolicies(std::ostream& out, const status::Policies& policies) {
  constexpr size_t kPoliciesPrinted = 10;
  out << "policies " << policies.count << "; " << placementText(policies) << "\n";
  std::vector<Cells> rows;
  auto others = policies.count;
  for (auto& one : policies.directories) {
    if (rows.size() == kPoliciesPrinted) break;
    if (!one.isDefault && others != 0) --others;
    auto replicas =
        one.replicas == 0 ? "default replicas" : counted(one.replicas, "replica", "replicas");
    rows.push_back({one.isDefault ? "  (no policy)" : "  " + one.path, one.storageClass, replicas});
    if (one.misplacedBytes != 0)
      rows.back().push_back(misplacedText(one.misplacedBytes, one.underReplicatedBytes));
  }
  out << tableText(std::move(rows));
  if (others != 0) out << "  and " << others << " more: `dfs policy ls`\n";
}

void printCold(std::ostream& out, const status::Policies& policies) {
  constexpr size_t kRulesPrinted = 10;
  if (!policies.cold) return;
  auto& total = policies.cold->progress;
  out << "cold     " << coldCountsText(total.counts) << "\n";
  std::vector<Cells> rows;
  for (auto& one : policies.directories) {
    if (!one.cold || rows.size() == kRulesPrinted) continue;
    rows.push_back({one.isDefault ? "  (no policy)" : "  " + one.path,
                    coldRuleText(one.cold->rule()), coldCountsText(one.cold->progress.counts)});
  }
  out << tableText(std::move(rows));
  if (!total.obstacle.empty()) out << "  held up: " << total.obstacle << "\n";
}

void printStripes(std::ostream& out, const status::Stripes& stripes) {
  out << "stripes  " << stripes.count << ", with " << sizeText(stripes.fragmentBytes)
      << " of fragments";
  if (stripes.degraded != 0) out << ", " << stripes.degraded << " degraded";
  if (stripes.unavailable != 0) out << ", " << stripes.unavailable << " unavailable";
  out << "\n";
}

void printStores(std::ostream& out, const std::vector<status::Store>& stores, bool withClasses) {
  std::vector<Cells> rows;
  for (auto& store : stores) {
    auto doing = "serves " + std::to_string(store.chains.serving) + " chains";
    if (store.chains.syncing != 0) doing += ", resyncing " + std::to_string(store.chains.syncing);
    if (store.duty != status::StoreDuty::NORMAL) doing += ", " + store.duty.name();
    if (store.latency.slow) doing += ", slow";
    rows.push_back({"  " + store.name, store.state.name(),
                    freeText(store.freeBytes, store.totalBytes), latencyText(store.latency),
                    doing});
    if (withClasses) rows.back().insert(rows.back().begin() + 1, store.storageClass.value_or("?"));
  }
  out << "stores\n" << tableText(std::move(rows));
}

std::string replicasText(const status::Settings& settings) {
  if (auto fixed = settings.replicas.value_or(0)) return std::to_string(fixed);
  auto effective = settings.effectiveReplicas.value_or(0);
  return effective == 0 ? "auto" : std::to_string(effective) + " (auto)";
}

void printBackup(std::ostream& out, const status::Backup& backup) {
  out << "backup   " << (backup.time ? "of metadata at " + shown(*backup.time) : "none yet");
  const char* between = " on ";
  for (auto& place : backup.places) out << std::exchange(between, ", ") << shown(place);
  auto every = backup.everySec;
  out << (every == 0 ? "; automatic backups are off" : "; every " + durationText(every)) << "\n";
}

void printHistory(std::ostream& out, const status::History& history) {
  out << "history  ";
  if (!history.begun) {
    out << "not kept; `dfs keep MOUNTPOINT --days 7` enables it\n";
    return;
  }
  out << "kept for " << counted(history.days, "day", "days");
  if (history.rules > 1) out << " by default";
  out << ": " << history.entries << " entries and versions, up to " << sizeText(history.bytes)
      << "\n";
}

void printQuotasAndSnapshots(std::ostream& out, const status::Quotas& quotas,
                             const status::Snapshots& snapshots) {
  out << "quotas   " << quotas.count;
  if (quotas.full != 0) out << " (" << quotas.full << " full)";
  if (quotas.usage == status::UsageState::COUNTING) out << ", usage is still being counted";
  out << "; snapshots " << snapshots.count;
  if (snapshots.heldBytes != 0) out << ", holding up to " << sizeText(snapshots.heldBytes);
  if (snapshots.schedules != 0) out << "; schedules " << snapshots.schedules;
  out << "\n";
}

void printOffsite(std::ostream& out, const status::Cluster& cluster) {
  for (auto& mirror : cluster.mirrors) {
    out << "mirror   " << shown(mirror.path) << ": "
        << (mirror.complete ? "lag " + durationText(mirror.lagSec) : "no complete copy yet")
        << "\n";
  }
  for (auto& source : cluster.mirrored) {
    out << "mirrored " << shown(source.path) << ": mirror " << shown(source.mirror)
        << " pulled a snapshot " << durationText(source.ageSec) << " ago\n";
  }
  for (auto& job : cluster.backupJobs) {
    out << "off-site " << shown(job.path) << " (" << shown(job.name) << "): "
        << (job.succeeded ? "backed up " + durationText(job.ageSec) + " ago" : "no backup yet")
        << "\n";
  }
}

void printSecurity(std::ostream& out, const status::SecuritySummary& security) {
  auto& mode = security.mode;
  out << "security " << (mode == SecurityMode::CLOSED ? "enabled" : shown(mode.name()));
  if (mode == SecurityMode::CONVERTING) {
    out << ": still open to all; `dfs security status` shows what is left";
  } else if (security.exposed) {
    out << ": whoever reaches its ports can read and change all data; see `dfs security`";
  }
  out << "\n";
}

void printIssue(std::ostream& out, const status::Issue& issue, const char* level) {
  out << "\n"
      << (issue.critical ? "CRITICAL" : level) << "  " << shown(issue.code) << "  "
      << shown(issue.what);
  if (issue.since) out << " (since " << *issue.since << ")";
  out << "\n";
  if (!issue.effect.empty()) out << "      effect : " << shown(issue.effect) << "\n";
  if (!issue.doing.empty()) out << "      doing  : " << shown(issue.doing) << "\n";
  if (!issue.advice.empty()) out << "      you can: " << shown(issue.advice) << "\n";
}

void printNameServers(std::ostream& out, const status::Cluster& cluster) {
  auto& members = cluster.nameservers;
  if (members.size() == 1 && cluster.fromLeader()) {
    auto& only = members[0];
    out << "metadata " << shown(only.name) << (only.leading ? ", leader" : "") << ", term "
        << only.term << ", " << only.applied << " entries applied\n";
    return;
  }
  std::vector<Cells> rows;
  rows.reserve(members.size());
  for (auto& one : members)
    rows.push_back({"  " + one.name, memberRole(one), one.state.name(), memberLag(one)});
  out << "metadata " << shown(groupSummary(cluster.group.value_or(status::Group()))) << "\n"
      << tableText(std::move(rows));
}

void printContents(std::ostream& out, const status::Cluster& cluster) {
  auto chains = cluster.chains.value_or(status::Chains());
  auto counts = cluster.counts.value_or(status::Counts());
  out << "replicas " << replicasText(cluster.settings) << "\n"
      << "space    " << freeText(cluster.space.bytesFree, cluster.space.bytes) << " for files\n";
  bool isHybrid = cluster.classes.size() > 1;
  if (isHybrid) printClasses(out, cluster.classes);
  out << "chains   " << chains.total << ": " << chains.full << " full, " << chains.degraded
      << " with fewer copies, " << chains.waiting << " waiting\n"
      << "data     " << counts.inodes << " inodes, " << counts.reclaimBlocks
      << " freed blocks to delete\n"
      << "clients  " << cluster.sessions.size() << "\n";
  for (auto& session : cluster.sessions) {
    if (session.recoveries)
      out << "  " << shown(session.host + ":" + session.what)
          << "  crash recoveries: " << *session.recoveries << "\n";
  }
  if (cluster.history) printHistory(out, *cluster.history);
  if (cluster.quotas)
    printQuotasAndSnapshots(out, *cluster.quotas, cluster.snapshots.value_or(status::Snapshots()));
  if (cluster.policies) printPolicies(out, *cluster.policies);
  if (cluster.policies) printCold(out, *cluster.policies);
  if (cluster.stripes) printStripes(out, *cluster.stripes);
  if (cluster.backup) printBackup(out, *cluster.backup);
  printOffsite(out, cluster);
  printStores(out, cluster.stores, isHybrid);
}

}  // namespace

std::string placementText(const status::Policies& policies) {
  if (policies.misplacedBytes == 0)
    return policies.scanned ? "no data is misplaced" : "files are being checked";
  return (policies.scanned ? "" : "at least ") +
         misplacedText(policies.misplacedBytes, policies.underReplicatedBytes);
}

std::string clusterText(const status::Cluster& cluster) {
  std::ostringstream out;
  auto& health = cluster.health;
  out << "cluster  " << (cluster.settings.uuid ? toString(cluster.uuid()).cStr() : "?")
      << "   version " << cluster.version << "   HEALTH "
      << (cluster.isHealthKnown() ? upper(health.state.name()) : "UNKNOWN");
  if (auto count = health.issues.size()) out << "  " << counted(count, "issue", "issues");
  out << "\n";
  if (cluster.security) printSecurity(out, *cluster.security);
  printNameServers(out, cluster);
  if (cluster.fromLeader()) printContents(out, cluster);
  if (!cluster.isHealthKnown()) out << "\n" << kOnlyAFollowerAnswers << "\n";
  for (auto& issue : health.issues) printIssue(out, issue, "WARN");
  for (auto& notice : health.notices) printIssue(out, notice, "NOTE");
  return out.str();
}

}  // namespace dfs
