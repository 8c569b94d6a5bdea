#include "nameserver/admin/leader_metrics.h"

#include "common/program/metrics.h"
#include "nameserver/admin/class_status.h"
#include "nameserver/admin/cold_status.h"
#include "nameserver/admin/offsite_status.h"
#include "nameserver/admin/usage_metrics.h"
#include "nameserver/meta/history/past_queries.h"

#include <algorithm>

namespace dfs {
namespace {

void latencyMetrics(MetricsWriter& out, StripeControl& cluster) {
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

}  // namespace

std::string leaderMetrics(const MetricSources& leader, const ClusterSurvey::Result& survey,
                          const GroupFacts& group, int64_t nowSec) {
  MetricsWriter out;
  addGroupMetrics(group, out);
  auto counts = leader.queries.counts();
  auto& chains = survey.chains;
  auto& space = survey.space;
  auto c = leader.sessions.counters();
  auto gauge = [&out](const char* name, const char* help, uint64_t value) {
    out.gauge(name, help, static_cast<double>(value));
  };
  gauge("dfs_nameserver_inodes", "Inodes", counts.inodes);
  gauge("dfs_nameserver_orphans", "Unlinked inodes that may still be open", counts.orphans);
  gauge("dfs_nameserver_reclaim_blocks", "Freed blocks not yet deleted", counts.reclaimBlocks);
  auto past = leader.queries.past().sums();
  gauge("dfs_nameserver_past_entries", "Entries and versions kept in history", past.entries);
  gauge("dfs_nameserver_past_bytes", "Bytes of deleted files and old versions",
        leader.sessions.oldData().ofHistory(past.bytes));
  auto quotas = leader.sessions.quotaSummary();
  gauge("dfs_nameserver_quotas", "Directories with a quota", quotas.count);
  gauge("dfs_nameserver_quotas_full", "Quotas with 95 % or more of a limit used", quotas.full);
  auto snapshots = leader.sessions.snapshotSummary();
  gauge("dfs_nameserver_snapshots", "Snapshots", snapshots.count);
  gauge("dfs_nameserver_snapshot_held_bytes", "Replaced and deleted data that snapshots hold",
        snapshots.heldBytes);
  gauge("dfs_nameserver_snapshot_schedules_failing", "Schedules whose last snapshot failed",
        snapshots.failingSchedules);
  gauge("dfs_nameserver_chains", "Chains", chains.total);
  gauge("dfs_nameserver_chains_degraded", "Chains with too few replicas", chains.degraded);
  gauge("dfs_nameserver_chains_waiting", "Chains with no serving member", chains.waiting);
  gauge("dfs_nameserver_damaged_files", "Files with data that has no readable replica",
        leader.blocks.damage.damagedFiles());
  gauge("dfs_nameserver_bad_blocks", "Blocks with a replica that fails its checksums",
        survey.badBlocks);
  gauge("dfs_nameserver_lost_blocks", "Blocks with no replica that matches its checksums",
        survey.lostBlocks);
  gauge("dfs_nameserver_space_bytes", "Capacity for file data", space.bytes);
  gauge("dfs_nameserver_space_free_bytes", "Free space for file data", space.bytesFree);
  gauge("dfs_nameserver_space_reclaimable_bytes", "Used space that history would give up",
        survey.bytesReclaimable);
  auto sessions = leader.sessions.reports().status();
  uint64_t recoveries = 0;
  for (auto& session : sessions) recoveries += session.recoveries;
  gauge("dfs_nameserver_sessions", "Live sessions", sessions.size());
  gauge("dfs_nameserver_mount_recoveries", "Crashes that the current mounts have survived",
        recoveries);
  gauge("dfs_nameserver_leases", "Inodes that are leased, in use or waited for", c.leases);
  gauge("dfs_nameserver_recalls", "Lease recalls that block a request",
        leader.sessions.reports().recalls().size());
  gauge("dfs_nameserver_unclaimed_sessions",
        "Sessions that have not reconnected during the grace period after a start",
        c.awaitedSessions);
  auto& sentences = survey.health;
  gauge("dfs_nameserver_issues", "Issues in the health report",
        std::count_if(sentences.begin(), sentences.end(), [](auto& s) { return !s.notice; }));
  gauge("dfs_nameserver_critical_issues", "Issues that make data or service unavailable",
        std::count_if(sentences.begin(), sentences.end(), [](auto& s) { return s.critical; }));
  auto& stores = leader.cluster.view().nodes;
  gauge("dfs_nameserver_stores_down", "Stores that are offline and not in maintenance",
        std::count_if(stores.begin(), stores.end(), [nowSec](auto& store) {
          return !store.second.online && store.second.role.maintainedUntilSec < nowSec;
        }));
  gauge("dfs_nameserver_moving_bytes", "Data still to be copied for lost, draining or new stores",
        survey.movingBytes);
  gauge("dfs_nameserver_mended_blocks",
        "Bad replicas that the stores have repaired since they started", survey.mendedBlocks);
  auto& backup = leader.backups.status();
  gauge("dfs_nameserver_backup_time_seconds", "Unix time of the newest metadata backup",
        backup.newest ? backup.newest->beganSec : 0);
  gauge("dfs_nameserver_backup_places", "Locations that hold the newest metadata backup",
        backup.places.size());
  gauge("dfs_nameserver_backup_bytes", "Size of the last backup that this server wrote",
        backup.bytes);
  upkeepMetrics(out, backup, leader.blocks.scanner.counters());
  addClassMetrics(survey.classes, out);
  addPolicyMetrics(leader.sessions.policySummary(), out);
  addStripeMetrics(leader.cluster.stripeCounts(), out);
  latencyMetrics(out, leader.cluster);
  addOffsiteMetrics(leader.sessions.offsiteSummary(), out);
  addQuotaMetrics(leader.sessions, out);
  addLoadMetrics(leader.sessions.loadTotals(), out);
  out.counter("dfs_nameserver_calls_total", "Calls from clients", c.calls);
  out.counter("dfs_nameserver_commands_total", "Commands from clients", c.commands);
  out.counter("dfs_nameserver_grants_total", "Exclusive leases granted", c.grants);
  out.counter("dfs_nameserver_recalls_sent_total", "Recalls sent", c.recallsSent);
  out.counter("dfs_nameserver_sessions_ended_total", "Sessions ended", c.ended);
  out.counter("dfs_nameserver_reaped_total", "Removed inodes freed", c.reaped);
  return out.finish();
}

}  // namespace dfs
