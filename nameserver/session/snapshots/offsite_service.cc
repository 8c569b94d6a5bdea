#include "nameserver/session/snapshots/offsite_service.h"

#include "common/base/limits.h"
#include "common/text/time_text.h"
#include "nameserver/meta/applied_requests.h"
#include "nameserver/meta/history/past.h"
#include "nameserver/meta/snapshots/offsite_table.h"
#include "nameserver/meta/snapshots/snapshot_holds.h"
#include "nameserver/session/snapshots/settings_to_wire.h"

namespace dfs {
namespace {

HealthSentence mirrorBehind(const std::string& path, const MirrorInfo& mirror, Time now) {
  auto age = durationText(mirror.lagSec(now));
  auto what = mirror.snapshot == 0 ? " has had no complete copy for " + age
                                   : " has data that is " + age + " old";
  const char* doing = "it is updated by `dfs mirror sync`, which its timer runs";
  if (mirror.demoted) doing = "it was demoted, and waits for its source to be promoted";
  if (mirror.receiver) doing = "it is being updated";
  return {false,
          "MIRROR_BEHIND",
          "the mirror " + path + what,
          "later changes would be lost with the source",
          doing,
          "`dfs mirror status` shows the last error",
          0};
}

HealthSentence mirrorPartial(const std::string& path, const MirrorInfo&, Time) {
  return {false,
          "MIRROR_PARTIAL",
          "the mirror " + path + " lacks files that its source cannot read",
          "a switch to it would lose their latest contents",
          "each update asks for them again",
          "`dfs mirror sync` lists them; restore or remove them at the source",
          0};
}

HealthSentence backupOverdue(const std::string& path, const BackupJob& job, Time now) {
  auto what = "the backup \"" + job.name + "\" of " + path + " has not succeeded for " +
              durationText(job.ageSec(now));
  if (job.exitCode != 0) what += "; its last run ended with " + std::to_string(job.exitCode);
  return {false,
          "BACKUP_OVERDUE",
          what,
          "later changes would be lost with this cluster",
          "",
          "check the job that calls `dfs snapshot run`; `dfs snapshot run DIR --forget` ends this "
          "warning",
          0};
}

bool awaitsFormerSource(meta::Store& store, const meta::SnapshotRecord& base) {
  // A promotion has held it beside the last copy, and nothing has been pulled from it yet.
  return std::ranges::any_of(meta::snapshotsOn(store, base.directory), [&base](auto& other) {
    return other.id != base.id && other.token == base.token;
  });
}

}  // namespace

Task<Errno> OffsiteService::serve(TreeClient client, Rpc::OffsiteParams::Reader params,
                                  Rpc::OffsiteResults::Builder results) {
  if (!requests_.isAdministrator(client, params.getCredentials())) co_return Errno::PERM;
  auto store = queries_.store();
  auto mirrors = meta::allMirrors(store);
  auto mirrorList = results.initMirrors(mirrors.size());
  for (unsigned i = 0; i < mirrorList.size(); ++i) toWire(mirrors[i], mirrorList[i]);
  auto jobs = meta::backupJobsOn(store, InodeId());
  auto jobList = results.initBackupJobs(jobs.size());
  for (unsigned i = 0; i < jobList.size(); ++i) toWire(jobs[i], jobList[i]);
  toWire(stamper_.now(), results.initNow());
  co_return Errno::OK;
}

Task<Errno> OffsiteService::serve(TreeClient client, Rpc::ChangeOffsiteParams::Reader params,
                                  Rpc::ChangeOffsiteResults::Builder results) {
  if (!requests_.isAdministrator(client, params.getCredentials())) co_return Errno::PERM;
  auto wanted = params.getChange();
  // A newer client's change must not reach the log, which a newer server would apply differently.
  if (wanted.which() > schema::OffsiteChange::REMOVE_BACKUP_JOB) co_return Errno::NOT_SUP;
  if (params.totalSize().wordCount * sizeof(capnp::word) > kEntryBytesMax / 2)
    co_return Errno::INVAL;
  if (wanted.isClaimMirror())
    co_await endReceiver(InodeId(wanted.getClaimMirror()), client.session, params.getForce());

  auto command = stamper_.own();
  auto what = command->getRoot<schema::Command>().getDo();
  what.setChangeOffsite(wanted);
  what.getChangeOffsite().setSession(client.session.value);
  if (!wanted.isAddMirror()) co_return co_await requests_.propose(kj::mv(command));
  InodeId directory(wanted.getAddMirror().getDirectory());
  if (directory == kRootInode) co_return Errno::PERM;
  std::map<SessionId, std::string> holders;
  for (auto id : barrier_.holdersIn(directory)) {
    if (const auto* session = sessions_.find(id))
      holders[id] = session->host + ": " + session->what;
  }
  auto sealed = co_await barrier_.proposeDrained(directory, kj::mv(command));
  // Only an eviction leaves that record.
  auto store = queries_.store();
  std::erase_if(holders,
                [&store](auto& one) { return !meta::appliedRequestsOf(store, one.first); });
  auto evicted = results.initEvicted(holders.size());
  for (unsigned i = 0; const auto& one : holders) evicted.set(i++, one.second.c_str());
  co_return sealed.err();
}

Task<Errno> OffsiteService::serve(TreeClient client, Rpc::SettingsParams::Reader params,
                                  Rpc::SettingsResults::Builder results) {
  if (!requests_.isAdministrator(client, params.getCredentials())) co_return Errno::PERM;
  InodeId top(params.getDirectory());
  if (auto err = requests_.checkDirectory(top); err != Errno::OK) co_return err;
  auto store = queries_.store();
  auto looked = meta::directoriesWithSettings(store, InodeId(params.getAfter()),
                                              TreeRequests::kListedPerCall);
  if (looked.size() == TreeRequests::kListedPerCall) results.setNext(looked.back().value);
  std::erase(looked, top);
  if (params.getAfter() == 0) looked.insert(looked.begin(), top);
  std::vector<std::pair<InodeId, std::string>> found;
  for (auto directory : looked) {
    if (requests_.checkDirectory(directory) != Errno::OK) continue;
    if (auto path = requests_.pathTo(directory, top, client, schema::Credentials::Reader()))
      found.emplace_back(directory, *path);
  }
  auto list = results.initDirectories(found.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& [directory, path] = found[i];
    list[i].setPath(meta::bytesOf(path));
    auto settings = meta::settingsOf(store, directory);
    // They would come back as an administrator's, and run.
    std::erase_if(settings.schedules, [&store](auto& one) { return meta::isPaused(store, one); });
    describeSettings(settings, list[i].initSettings());
    auto rule = meta::ruleOf(store, directory);
    if (store.past().rules == 0 || (rule.directory != directory && directory != top)) continue;
    describeRule(rule, meta::isEnforced(store, rule.directory), list[i].initKeepRule());
  }
  co_return Errno::OK;
}

Task<void> OffsiteService::endReceiver(InodeId directory, SessionId successor, bool force) {
  // E4. The end of its session clears the mirror's receiver.
  auto store = queries_.store();
  auto* receiver = sessions_.find(meta::mirrorOn(store, directory).value_or(MirrorInfo()).receiver);
  if (receiver == nullptr || receiver->id == successor) co_return;
  if (force || receiver->callback == nullptr || sessions_.isUnresponsive(*receiver))
    sessions_.evict(receiver->id, "another command takes its mirror over");
  if (receiver->ending) co_await receiver->ended.wait();
}

std::string OffsiteService::pathOf(InodeId directory) {
  auto paths = queries_.paths(directory);
  if (!paths.ok() || paths->empty()) return "inode " + std::to_string(directory.value);
  return paths->front().substr(0, kMirrorTextBytesMax);
}

OffsiteSummary OffsiteService::summary() {
  auto store = queries_.store();
  OffsiteSummary all{{}, {}, stamper_.now()};
  for (auto& mirror : meta::allMirrors(store))
    all.mirrors.emplace_back(pathOf(mirror.directory), mirror);
  for (auto& job : meta::backupJobsOn(store, InodeId()))
    all.backupJobs.emplace_back(pathOf(job.directory), job);
  return all;
}

std::vector<MirroredDirectory> OffsiteService::mirrored() {
  auto store = queries_.store();
  std::set<std::pair<InodeId, uint64_t>> seen;
  std::vector<MirroredDirectory> all;
  for (auto id : meta::heldSnapshots(store)) {
    auto base = meta::findSnapshot(store, id).value();
    auto mirror = mirrorOfBaseName(base.name);
    if (!mirror || base.owner.uid != 0 || base.home != base.directory) continue;
    if (!awaitsFormerSource(store, base) && seen.emplace(base.directory, *mirror).second)
      all.push_back({pathOf(base.directory), *mirror, base.created});
  }
  return all;
}

void OffsiteService::addHealth(std::vector<HealthSentence>& sentences) {
  // One sentence of each kind: the status lists them all.
  auto all = summary();
  auto partial = all.mirrors;
  std::erase_if(partial, [store = queries_.store()](auto& one) mutable {
    auto last = meta::findSnapshot(store, one.second.snapshot);
    return !last || !last->name.starts_with(kPartialPrefix);
  });
  std::erase_if(all.mirrors, [&all](auto& one) { return !one.second.isBehind(all.now); });
  std::erase_if(all.backupJobs, [&all](auto& one) { return !one.second.isOverdue(all.now); });
  auto add = [&](auto& late, auto sentenceOf) {
    if (late.empty()) return;
    sentences.push_back(sentenceOf(late[0].first, late[0].second, all.now));
    sentences.back().hide(late[0].first);
    if (late.size() > 1)
      sentences.back().what += " (and " + std::to_string(late.size() - 1) + " more)";
  };
  add(all.mirrors, mirrorBehind);
  add(partial, mirrorPartial);
  add(all.backupJobs, backupOverdue);
}

}  // namespace dfs
