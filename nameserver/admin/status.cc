// The leader's status and health, and the steps in which it and the metrics are gathered.

#include "common/program/config.h"
#include "nameserver/admin/admin.h"
#include "nameserver/admin/class_status.h"
#include "nameserver/admin/cold_status.h"
#include "nameserver/admin/damage_status.h"
#include "nameserver/admin/leader_metrics.h"
#include "nameserver/admin/offsite_status.h"
#include "nameserver/admin/set_aside_status.h"
#include "nameserver/admin/store_list.h"
#include "nameserver/cluster/pool.h"
#include "nameserver/meta/history/past_queries.h"
#include "nameserver/meta/policy_records.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kSessionsShown = 1000;
constexpr size_t kLargeClusterStores = 128;  // from here on, a report yields between its steps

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
                   .waiters = r.recall.waiters,
                   .waitsForChain = static_cast<uint32_t>(r.recall.waitsForChain.value)});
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
  addSetAsideHealth(cluster_, kv_, queries_, sentences);
  blocks_.damage.amendHealth(sentences, blocks_.damage.hasFindings() && sessions_.hasMirrors());
  findings_.addHealth(sentences);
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
  co_return metricsWith(survey);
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
          .stripes = describeStripes(cluster_.stripeCounts()),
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

std::string Admin::metricsWith(const ClusterSurvey::Result& survey) {
  return leaderMetrics({cluster_, queries_, sessions_, blocks_, backups_}, survey, options_.group(),
                       env_.clock.wallTime().sec);
}

}  // namespace dfs
