// The leader's status and metrics.

#include "common/program/config.h"
#include "common/program/metrics.h"
#include "common/text/name_text.h"
#include "nameserver/admin/admin.h"
#include "nameserver/admin/class_status.h"
#include "nameserver/admin/damage_status.h"
#include "nameserver/admin/store_list.h"
#include "nameserver/admin/usage_metrics.h"
#include "nameserver/cluster/pool.h"
#include "nameserver/meta/past_queries.h"
#include "nameserver/meta/policy_records.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kSessionsShown = 1000;
constexpr size_t kLargeClusterStores = 128;  // from here on, a report yields between its steps

void latencyMetrics(MetricsWriter& out, Cluster& cluster) {
  auto nodes = cluster.nodes();
  auto perStore = [&](const char* name, const char* help, double scale, auto valueOf) {
    for (auto& node : nodes) {
      std::optional<double> value = valueOf(node.latency);
      if (!value) continue;
      out.gauge(name, help, *value * scale,
                MetricsWriter::label("store", cluster.view().nodes.at(node.id).name) + "," +
                    MetricsWriter::label("id", std::to_string(node.id.value)));
    }
  };
  perStore("dfs_nameserver_store_latency_seconds", "Mean delay of the store's recent heartbeats",
           1e-3, [](auto& latency) { return latency.response.ms; });
  perStore("dfs_nameserver_store_disk_latency_seconds", "Time of a small synced write on its disk",
           1e-3, [](auto& latency) { return latency.disk.ms; });
  perStore("dfs_nameserver_store_slow", "1 while it is much slower than the other stores", 1,
           [](auto& latency) { return latency.slow() ? 1.0 : 0.0; });
}

status::Settings describeSettings(const View& view, Queries& queries) {
  using status::NameDurability;
  KJ_IF_MAYBE(info, queries.cluster()) {
    auto store = queries.store();
    return {.uuid = info->uuid,
            .replicas = info->replicas,
            .effectiveReplicas = Pool(view, info->replicas).replicas(),
            .blockBytes = info->blockBytes,
            .names = info->delaysNames ? NameDurability::DELAYED : NameDurability::DURABLE,
            .usesClasses = meta::usesClasses(store)};
  }
  return {};
}

status::Backup describeBackup(const Backups& backups) {
  auto& last = backups.status();
  status::Backup backup{
      .everySec = backups.options().everySec, .places = last.places, .trouble = last.trouble};
  if (last.newest) {
    backup.newest = last.newest->text();
    backup.time = status::timestamp(last.newest->beganSec);
  }
  return backup;
}

status::SecuritySummary describeSecurity(const View& view, const GroupFacts& group) {
  std::vector<std::string> addresses;
  for (auto& member : group.configuration.members) {
    addresses.insert(addresses.end(), member.addresses.begin(), member.addresses.end());
  }
  for (auto& [id, node] : view.nodes) {
    addresses.insert(addresses.end(), node.addresses.begin(), node.addresses.end());
  }
  bool local =
      std::all_of(addresses.begin(), addresses.end(), [](auto& one) { return isLoopback(one); });
  return {.mode = view.roster.mode, .exposed = view.roster.mode != SecurityMode::CLOSED && !local};
}

status::History describeHistory(PastQueries past, const OldDataMeter& meter) {
  auto sums = past.sums();
  auto root = past.rule(kRootInode);
  return {.begun = sums.rules != 0,
          .days = root.ok() ? root->days : 0U,
          .rules = sums.rules,
          .entries = sums.entries,
          .bytes = meter.ofHistory(sums.bytes)};
}

status::Quotas describeQuotas(const QuotaSummary& quotas) {
  auto usage = quotas.usage == meta::UsageState::OFF        ? status::UsageState::OFF
               : quotas.usage == meta::UsageState::COUNTING ? status::UsageState::COUNTING
                                                            : status::UsageState::COMPLETE;
  return {.count = quotas.count, .full = quotas.full, .usage = usage};
}

status::Snapshots describeSnapshots(const SnapshotSummary& summary) {
  return {.count = summary.count, .heldBytes = summary.heldBytes, .schedules = summary.schedules};
}

std::vector<status::Mirror> describeMirrors(const OffsiteSummary& offsite) {
  std::vector<status::Mirror> all;
  all.reserve(offsite.mirrors.size());
  for (auto& [path, mirror] : offsite.mirrors) {
    all.push_back({path, mirror.everySec, mirror.lagSec(offsite.now),
                   mirror.snapshot != 0 || mirror.demoted, mirror.isBehind(offsite.now)});
  }
  return all;
}

std::vector<status::MirroredDirectory> describeMirrored(
    const std::vector<MirroredDirectory>& sources, Time now) {
  std::vector<status::MirroredDirectory> all;
  all.reserve(sources.size());
  for (auto& one : sources) {
    all.push_back({one.path, kj::str(kj::hex(one.mirror)).cStr(),
                   static_cast<uint64_t>(std::abs(now.sec - one.since.sec))});
  }
  return all;
}

std::vector<status::BackupJob> describeBackupJobs(const OffsiteSummary& offsite) {
  std::vector<status::BackupJob> all;
  all.reserve(offsite.backupJobs.size());
  for (auto& [path, job] : offsite.backupJobs) {
    all.push_back({path, job.name, job.overdueSec, job.ageSec(offsite.now),
                   job.succeededAt != Time(), job.isOverdue(offsite.now)});
  }
  return all;
}

void offsiteMetrics(MetricsWriter& out, const OffsiteSummary& offsite) {
  auto each = [&out](auto& all, const char* name, const char* help, auto labelsOf, auto member) {
    for (auto& one : all) out.gauge(name, help, static_cast<double>(one.*member), labelsOf(one));
  };
  auto ofMirror = [](auto& one) { return MetricsWriter::label("path", shown(one.path)); };
  auto ofJob = [&](auto& one) {
    return ofMirror(one) + "," + MetricsWriter::label("name", shown(one.name));
  };
  auto mirrors = describeMirrors(offsite);
  auto jobs = describeBackupJobs(offsite);
  each(mirrors, "dfs_nameserver_mirror_lag_seconds", "Age of the mirror's data", ofMirror,
       &status::Mirror::lagSec);
  each(mirrors, "dfs_nameserver_mirror_behind", "1 while the mirror has missed several updates",
       ofMirror, &status::Mirror::behind);
  each(jobs, "dfs_nameserver_backup_job_age_seconds", "Age of the directory's last backup", ofJob,
       &status::BackupJob::ageSec);
  each(jobs, "dfs_nameserver_backup_job_overdue", "1 while that is too old", ofJob,
       &status::BackupJob::overdue);
}

void upkeepMetrics(MetricsWriter& out, const BackupStatus& backup, BlockScanner::Counters scan) {
  out.gauge("dfs_nameserver_backup_work_seconds", "Time that this server worked on its last backup",
            backup.workMs / 1e3);
  out.gauge("dfs_nameserver_backup_write_seconds",
            "Time that the slowest location took to write it", backup.writeMs / 1e3);
  out.counter("dfs_nameserver_scan_passes_total", "Passes of the block scan over a chain",
              scan.passes);
  out.counter("dfs_nameserver_scan_entries_total", "Block map entries compared with the stores",
              scan.uses);
  out.counter("dfs_nameserver_scan_milliseconds_total",
              "Time that the block scan has worked or waited for stores", scan.workMs);
}

std::vector<status::Session> describeSessions(Sessions& sessions) {
  using status::SessionState;
  std::vector<status::Session> all;
  for (auto& s : sessions.reports().status()) {
    if (all.size() == kSessionsShown) break;
    all.push_back({.id = s.id.value,
                   .host = s.host,
                   .what = s.what,
                   .silentMs = s.silentMs,
                   .attached = s.attached,
                   .state = s.ending    ? SessionState::ENDING
                            : s.claimed ? SessionState::LIVE
                                        : SessionState::CLAIMING,
                   .leases = s.leases,
                   .pins = s.pins,
                   .locks = s.locks});
    if (!s.programVersion.empty()) all.back().version = s.programVersion;
    if (s.recoveries != 0) all.back().recoveries = s.recoveries;
    all.back().calls = s.calls;
  }
  return all;
}

std::vector<status::Recall> describeRecalls(Env& env, Sessions& sessions) {
  std::vector<status::Recall> all;
  for (auto& r : sessions.reports().recalls()) {
    all.push_back({.ino = r.recall.ino.value,
                   .path = r.path,
                   .holder = r.recall.holder.value,
                   .host = r.host,
                   .since = sinceText(env.clock, r.recall.sinceMs),
                   .sent = r.recall.sent,
                   .waitsFor = r.recall.waitsFor,
                   .fencing = r.fencing,
                   .waiters = r.recall.waiters});
  }
  return all;
}

void putBack(Env& env, Queries& queries, std::vector<HealthSentence>& all) {
  constexpr uint64_t kToldMs = 7 * 24 * 3'600'000;
  auto leap = queries.lastLeap();
  auto wall = env.clock.wallTime();
  auto now = static_cast<uint64_t>(wall.sec) * 1000;
  auto ago = now - std::min(now, leap.ms);
  if (leap.number == 0 || ago > kToldMs) return;
  all.push_back({false, "NAMES_PUT_BACK", "the metadata was restored from an older copy",
                 "files created or changed after that copy are not in the namespace; the stores "
                 "keep their blocks, which use space",
                 "the cluster works normally; this notice stays for a week",
                 "recreate the missing files, or restore them from a backup; `dfs fsck` counts the "
                 "kept blocks, and lists files whose data was removed or modified meanwhile; `dfs "
                 "fsck --repair --discard-kept` frees the space",
                 env.clock.bootMs() - std::min(env.clock.bootMs(), ago)});
}

}  // namespace

std::vector<HealthSentence> Admin::health(std::vector<HealthSentence> sentences) {
  for (auto& s : sessions_.health()) sentences.push_back(s);
  putBack(env_, queries_, sentences);
  backups_.addHealth(sentences);
  addGroupHealth(options_.group(), env_.clock.bootMs(), sentences);
  addDamageHealth(options_.group(), env_.clock.wallTime().sec, sentences);
  addFailoverHealth(options_.group(), cluster_.view(), sentences);
  blocks_.damage.amendHealth(sentences);
  auto log = replicator_.status();
  if (log.full && log.members > 1) {
    sentences.push_back({true, "NAMES_FULL", "too few name servers have free disk space",
                         "no files can be created",
                         "files that are in no snapshot can still be removed",
                         "free some space on the disks that `dfs group ls` shows as troubled", 0});
  } else if (log.full) {
    sentences.push_back({true, "NAMES_FULL",
                         "the disk of the name server " + options_.id +
                             " is full: " + std::to_string(log.freeBytes >> 20) + " MiB are free",
                         "no files can be created",
                         "files that are in no snapshot can still be removed",
                         "free some space on that disk: other files may be using it", 0});
  }
  auto before = std::exchange(firstSaidMs_, {});
  for (auto& s : sentences) {
    if (s.sinceMs != 0 || s.sinceSec != 0) continue;
    auto about = s.code + s.what.substr(0, s.what.find(' '));  // the first word names the store
    s.sinceMs = firstSaidMs_[about] = before.emplace(about, env_.clock.bootMs()).first->second;
  }
  return sentences;
}

kj::Promise<std::string> Admin::statusInSteps() {
  if (cluster_.view().nodes.size() < kLargeClusterStores) return statusJson();
  return calls_.wrap<std::string>(statusOfLargeCluster());
}

kj::Promise<std::string> Admin::metricsInSteps() {
  if (cluster_.view().nodes.size() < kLargeClusterStores) return metrics();
  return calls_.wrap<std::string>(metricsOfLargeCluster());
}

std::string Admin::statusJson() {
  return toJson(statusWith(surveyAtOnce(), describeStores(cluster_)));
}

std::string Admin::metrics() {
  return metricsWith(surveyAtOnce());
}

kj::Promise<void> Admin::pause() {
  return env_.clock.timer().afterDelay(kj::MILLISECONDS);
}

ClusterSurvey::Result Admin::surveyAtOnce() {
  auto result = ClusterSurvey(cluster_, queries_, sessions_).finish();
  result.health = health(kj::mv(result.health));
  return result;
}

Task<ClusterSurvey::Result> Admin::surveyInSteps() {
  ClusterSurvey survey(cluster_, queries_, sessions_);
  do {
    co_await pause();
  } while (survey.step());
  auto result = survey.finish();
  result.health = health(kj::mv(result.health));
  co_await pause();
  co_return kj::mv(result);
}

Task<std::string> Admin::statusOfLargeCluster() {
  auto turn = co_await statusTurn_.alone();
  auto survey = co_await surveyInSteps();
  auto stores = describeStores(cluster_);
  co_await pause();
  auto report = statusWith(kj::mv(survey), kj::mv(stores));
  co_await pause();
  co_return toJson(report);
}

Task<std::string> Admin::metricsOfLargeCluster() {
  auto turn = co_await statusTurn_.alone();
  auto survey = co_await surveyInSteps();
  co_return metricsWith(kj::mv(survey));
}

Task<void> Admin::status(Ctx<schema::Admin::StatusParams, schema::Admin::StatusResults> context) {
  co_await blocks_.scanner.catchUp();
  auto json = co_await statusInSteps();
  context.getResults().setJson(json.c_str());
}

status::Cluster Admin::statusWith(ClusterSurvey::Result survey, std::vector<status::Store> stores) {
  auto& view = cluster_.view();
  auto group = options_.group();
  auto counts = queries_.counts();
  auto offsite = sessions_.offsiteSummary();
  return {.version = versionText(),
          .settings = describeSettings(view, queries_),
          .ready = cluster_.ready() && sessions_.serving(),
          .health = describeHealth(env_.clock, survey.health),
          .nameservers = describeNameServers(group),
          .group = describeGroup(group),
          .stores = kj::mv(stores),
          .chains = survey.chains,
          .view = view.version,
          .space = {.bytes = survey.space.bytes,
                    .bytesFree = survey.space.bytesFree,
                    .bytesReclaimable = survey.bytesReclaimable},
          .classes = kj::mv(survey.classes),
          .policies = describePolicies(sessions_.policySummary()),
          .sessions = describeSessions(sessions_),
          .counts = status::Counts{.inodes = counts.inodes,
                                   .orphans = counts.orphans,
                                   .reclaimBlocks = counts.reclaimBlocks,
                                   .damagedFiles = blocks_.damage.damagedFiles(),
                                   .badBlocks = survey.badBlocks,
                                   .lostBlocks = survey.lostBlocks},
          .history = describeHistory(queries_.past(), sessions_.oldData()),
          .quotas = describeQuotas(sessions_.quotaSummary()),
          .snapshots = describeSnapshots(sessions_.snapshotSummary()),
          .mirrors = describeMirrors(offsite),
          .mirrored = describeMirrored(sessions_.mirrored(), offsite.now),
          .backupJobs = describeBackupJobs(offsite),
          .security = describeSecurity(view, group),
          .backup = describeBackup(backups_),
          .recalls = describeRecalls(env_, sessions_)};
}

std::string Admin::metricsWith(ClusterSurvey::Result survey) {
  MetricsWriter out;
  addGroupMetrics(options_.group(), out);
  auto counts = queries_.counts();
  auto& chains = survey.chains;
  auto& space = survey.space;
  auto c = sessions_.counters();
  auto gauge = [&out](const char* name, const char* help, uint64_t value) {
    out.gauge(name, help, static_cast<double>(value));
  };
  gauge("dfs_nameserver_inodes", "Inodes", counts.inodes);
  gauge("dfs_nameserver_orphans", "Unlinked inodes that may still be open", counts.orphans);
  gauge("dfs_nameserver_reclaim_blocks", "Freed blocks not yet deleted", counts.reclaimBlocks);
  auto past = queries_.past().sums();
  gauge("dfs_nameserver_past_entries", "Entries and versions kept in history", past.entries);
  gauge("dfs_nameserver_past_bytes", "Bytes of deleted files and old versions",
        sessions_.oldData().ofHistory(past.bytes));
  auto quotas = sessions_.quotaSummary();
  gauge("dfs_nameserver_quotas", "Directories with a quota", quotas.count);
  gauge("dfs_nameserver_quotas_full", "Quotas with 95 % or more of a limit used", quotas.full);
  auto snapshots = sessions_.snapshotSummary();
  gauge("dfs_nameserver_snapshots", "Snapshots", snapshots.count);
  gauge("dfs_nameserver_snapshot_held_bytes", "Replaced and deleted data that snapshots hold",
        snapshots.heldBytes);
  gauge("dfs_nameserver_snapshot_schedules_failing", "Schedules whose last snapshot failed",
        snapshots.failingSchedules);
  gauge("dfs_nameserver_chains", "Chains", chains.total);
  gauge("dfs_nameserver_chains_degraded", "Chains with too few replicas", chains.degraded);
  gauge("dfs_nameserver_chains_waiting", "Chains with no serving member", chains.waiting);
  gauge("dfs_nameserver_damaged_files", "Files with data that has no readable replica",
        blocks_.damage.damagedFiles());
  gauge("dfs_nameserver_bad_blocks", "Blocks with a replica that fails its checksums",
        survey.badBlocks);
  gauge("dfs_nameserver_lost_blocks", "Blocks with no replica that matches its checksums",
        survey.lostBlocks);
  gauge("dfs_nameserver_space_bytes", "Capacity for file data", space.bytes);
  gauge("dfs_nameserver_space_free_bytes", "Free space for file data", space.bytesFree);
  gauge("dfs_nameserver_space_reclaimable_bytes", "Used space that history would give up",
        survey.bytesReclaimable);
  auto sessions = sessions_.reports().status();
  uint64_t recoveries = 0;
  for (auto& session : sessions) recoveries += session.recoveries;
  gauge("dfs_nameserver_sessions", "Live sessions", sessions.size());
  gauge("dfs_nameserver_mount_recoveries", "Crashes that the current mounts have survived",
        recoveries);
  gauge("dfs_nameserver_leases", "Inodes that are leased, in use or waited for", c.leases);
  gauge("dfs_nameserver_recalls", "Lease recalls that block a request",
        sessions_.reports().recalls().size());
  gauge("dfs_nameserver_unclaimed_sessions",
        "Sessions that have not reconnected during the grace period after a start",
        c.awaitedSessions);
  auto& sentences = survey.health;
  gauge("dfs_nameserver_issues", "Issues in the health report",
        std::count_if(sentences.begin(), sentences.end(), [](auto& s) { return !s.notice; }));
  gauge("dfs_nameserver_critical_issues", "Issues that make data or service unavailable",
        std::count_if(sentences.begin(), sentences.end(), [](auto& s) { return s.critical; }));
  auto& stores = cluster_.view().nodes;
  auto nowSec = env_.clock.wallTime().sec;
  gauge("dfs_nameserver_stores_down", "Stores that are offline and not in maintenance",
        std::count_if(stores.begin(), stores.end(), [nowSec](auto& store) {
          return !store.second.online && store.second.role.maintainedUntilSec < nowSec;
        }));
  gauge("dfs_nameserver_moving_bytes", "Data still to be copied for lost, draining or new stores",
        survey.movingBytes);
  gauge("dfs_nameserver_mended_blocks",
        "Bad replicas that the stores have repaired since they started", survey.mendedBlocks);
  auto& backup = backups_.status();
  gauge("dfs_nameserver_backup_time_seconds", "Unix time of the newest metadata backup",
        backup.newest ? backup.newest->beganSec : 0);
  gauge("dfs_nameserver_backup_places", "Locations that hold the newest metadata backup",
        backup.places.size());
  gauge("dfs_nameserver_backup_bytes", "Size of the last backup that this server wrote",
        backup.bytes);
  upkeepMetrics(out, backup, blocks_.scanner.counters());
  addClassMetrics(survey.classes, out);
  addPolicyMetrics(sessions_.policySummary(), out);
  latencyMetrics(out, cluster_);
  offsiteMetrics(out, sessions_.offsiteSummary());
  addQuotaMetrics(sessions_, out);
  addLoadMetrics(sessions_.loadTotals(), out);
  out.counter("dfs_nameserver_calls_total", "Calls from clients", c.calls);
  out.counter("dfs_nameserver_commands_total", "Commands from clients", c.commands);
  out.counter("dfs_nameserver_grants_total", "Exclusive leases granted", c.grants);
  out.counter("dfs_nameserver_recalls_sent_total", "Recalls sent", c.recallsSent);
  out.counter("dfs_nameserver_sessions_ended_total", "Sessions ended", c.ended);
  out.counter("dfs_nameserver_reaped_total", "Removed inodes freed", c.reaped);
  return out.finish();
}

}  // namespace dfs
