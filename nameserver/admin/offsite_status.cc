#include "nameserver/admin/offsite_status.h"

#include "common/text/name_text.h"

namespace dfs {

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

void addOffsiteMetrics(const OffsiteSummary& offsite, MetricsWriter& out) {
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

}  // namespace dfs
