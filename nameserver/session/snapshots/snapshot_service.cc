#include "nameserver/session/snapshots/snapshot_service.h"

#include "common/async/detached.h"
#include "common/text/time_text.h"
#include "nameserver/meta/policy_records.h"
#include "nameserver/meta/snapshots/offsite_table.h"
#include "nameserver/meta/snapshots/snapshot_queries.h"
#include "nameserver/session/snapshots/settings_to_wire.h"

namespace dfs {
namespace {

constexpr uint64_t kFreeShareForSnapshots = 10;
constexpr uint64_t kScheduleRetryMs = 60'000;
constexpr uint64_t kPausedCheckMs = 10'000;
constexpr uint64_t kClockSettleMsMax = 3'600'000;

void describeSnapshot(const meta::SnapshotRecord& snapshot, schema::Snapshot::Builder to) {
  to.setId(snapshot.id);
  to.setName(meta::bytesOf(snapshot.name));
  to.setDirectory(snapshot.directory.value);
  to.setPath(meta::bytesOf(snapshot.path));
  to.setDirectoryRemoved(snapshot.home != snapshot.directory);
  toWire(snapshot.created, to.initCreated());
  to.setUid(snapshot.owner.uid);
  to.setEverySec(snapshot.everySec);
  toWire(snapshot.size, to.initSize());
  to.setHeldBytes(snapshot.heldBytes);
  to.setIdentity(snapshot.token);
}

std::optional<uint64_t> snapshotNamedBy(schema::SnapshotChange::Reader change) {
  if (change.isRemove()) return change.getRemove();
  if (change.isHold()) return change.getHold();
  if (change.isRelease()) return change.getRelease();
  return std::nullopt;
}

bool mayRemoveSnapshots(schema::SnapshotChange::Reader change) {
  return change.isRemove() || (change.isSchedule() && change.getSchedule().getKeep() != 0) ||
         (change.isCreate() && change.getCreate().getEverySec() != 0);
}

std::string scheduledName(uint32_t everySec, int64_t nowSec) {
  auto time = isoTime(nowSec);
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
  return "auto-" + exactDuration(everySec) + "-" + time;
}

std::string whyNoSnapshot(Errno err) {
  switch (err) {
    case Errno::NO_SPACE:
      return "the cluster, or the class that its policy names, is short of space";
    case Errno::BUSY:
      return "clients did not return their leases, or it is a mirror that is being updated";
    case Errno::OVERFLOW:
      return "there are too many snapshots";
    case Errno::PERM:
    case Errno::ACCESS:
      return "the schedule's owner may no longer take them";
    default:
      return nameOf(err).cStr();
  }
}

std::vector<std::string> pathsBelow(Queries& queries, InodeId directory,
                                    const std::vector<InodeId>& files) {
  // One for each of the first few.
  constexpr size_t kPathsMax = 32;
  std::vector<std::string> found;
  auto top = queries.paths(directory);
  if (!top.ok()) return found;
  auto prefix = directory == kRootInode || top->empty() ? "/" : top->front() + "/";
  for (auto file : files) {
    auto paths = queries.paths(file);
    if (!paths.ok()) continue;
    auto path = std::ranges::find_if(*paths, [&](auto& one) { return one.starts_with(prefix); });
    if (path != paths->end()) found.push_back(path->substr(prefix.size()));
    if (found.size() == kPathsMax) break;
  }
  return found;
}

}  // namespace

// --- calls ---

std::optional<std::string> SnapshotService::pathOf(const meta::SnapshotRecord& snapshot,
                                                   const TreeClient& client,
                                                   Rpc::SnapshotsParams::Reader params) {
  auto user = params.getCredentials();
  auto path = requests_.pathTo(snapshot.home, InodeId(params.getDirectory()), client, user);
  if (!path || snapshot.home == snapshot.directory) return path;
  // Nobody knows any more who could search the directories that are gone.
  auto top = queries_.snapshots(client.restrictions).lookup(snapshot.id, snapshot.directory, {});
  if (!top.ok()) return std::nullopt;
  auto uid = user.getUid();
  if (uid != 0 && uid != snapshot.owner.uid && uid != top->attr.uid) return std::nullopt;
  return (*path + (path->empty() ? "" : "/") + snapshot.path).substr(0, kTargetBytesMax);
}

Task<Errno> SnapshotService::serve(TreeClient client, Rpc::SnapshotsParams::Reader params,
                                   Rpc::SnapshotsResults::Builder results) {
  InodeId directory(params.getDirectory());
  if (auto err = requests_.checkDirectory(directory); err != Errno::OK) co_return err;
  auto store = queries_.store();
  if (params.getSettingsOf() != 0) {
    describeSettings(meta::settingsOf(store, InodeId(params.getSettingsOf())),
                     results.initSettings());
    co_return Errno::OK;
  }
  auto atMost = params.getAfter() - 1;
  std::vector<meta::SnapshotRecord> looked, found;
  if (params.getBelow()) {
    for (auto id = meta::newestSnapshot(store, atMost);
         id != 0 && looked.size() < TreeRequests::kListedPerCall;
         id = meta::newestSnapshot(store, id - 1))
      looked.push_back(meta::findSnapshot(store, id).value());
  } else {
    looked = queries_.snapshots(client.restrictions).visibleIn(directory);
    std::erase_if(looked, [atMost](auto& snapshot) { return snapshot.id > atMost; });
    looked.resize(kj::min(looked.size(), TreeRequests::kListedPerCall));
  }
  if (looked.size() == TreeRequests::kListedPerCall) results.setNext(looked.back().id);
  meta::Caller user{rightsOf(params.getCredentials()), store};
  for (auto& snapshot : looked) {
    auto path = params.getBelow() ? pathOf(snapshot, client, params) : std::string();
    snapshot.heldBytes = meter_.ofSnapshot(snapshot.id, held_.bytesOf(snapshot));
    bool isClosed = path && params.getBelow() && snapshot.home == snapshot.directory &&
                    !user.may(meta::heldInode(store, snapshot.home), meta::kMayRead);
    if (path && params.getBelow() && !isClosed) {
      auto rights = rightsOf(params.getCredentials());
      auto top = client.restrictions ? queries_.subtree(*client.restrictions).top() : InodeId();
      meta::OldDataAccess access(store, rights, snapshot.home, top);
      isClosed = rights.uid != snapshot.owner.uid &&
                 !access.couldAccess({.snapshot = snapshot.id}, snapshot.directory,
                                     meta::kMayRead | meta::kMaySearch);
    }
    if (isClosed || (client.restrictions &&
                     queries_.subtree(*client.restrictions).reach(snapshot.home) != Errno::OK)) {
      snapshot.size = {};  // of more than it may see
      snapshot.heldBytes = 0;
    }
    if (path) found.emplace_back(snapshot).path = *path;
  }
  std::set<uint64_t> lastCopies;
  for (auto& mirror : meta::allMirrors(store)) lastCopies.insert(mirror.snapshot);
  auto list = results.initSnapshots(found.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    describeSnapshot(found[i], list[i]);
    list[i].setOnHold(meta::holdOn(store, found[i].id).has_value());
    list[i].setInUse(pins_.isInUse(found[i].id) || lastCopies.contains(found[i].id));
  }
  auto own = meta::schedulesOn(store, directory);
  describeSchedules(own, results.initSchedules(own.size()));
  for (unsigned i = 0; i < own.size(); ++i)
    results.getSchedules()[i].setPaused(meta::isPaused(store, own[i]));
  co_return Errno::OK;
}

Task<Errno> SnapshotService::serve(TreeClient client, Rpc::ChangeSnapshotsParams::Reader params,
                                   Rpc::ChangeSnapshotsResults::Builder results) {
  auto wanted = params.getChange();
  if (params.totalSize().wordCount * sizeof(capnp::word) > kEntryBytesMax / 2)
    co_return Errno::INVAL;
  if (wanted.isCreate() && (wanted.getCreate().getEverySec() != 0 ||
                            parseTimeOrAge(meta::textOf(wanted.getCreate().getName()), {})))
    co_return Errno::INVAL;
  if (wanted.isPin()) co_return co_await pins_.pin(client, params, results);
  if (wanted.isUnpin()) {
    meta::PinId pin(wanted.getUnpin().getSnapshot(), wanted.getUnpin().getToken());
    co_return co_await pins_.unpin(pin);
  }
  InodeId directory(wanted.getDirectory());
  if (auto named = snapshotNamedBy(wanted)) {
    auto store = queries_.store();
    auto snapshot = meta::findSnapshot(store, *named);
    if (!snapshot) co_return wanted.isRemove() ? Errno::OK : Errno::NO_ENT;
    directory = snapshot->home;
  }
  if (client.restrictions && queries_.subtree(*client.restrictions).reach(directory) != Errno::OK)
    co_return Errno::PERM;
  bool isAdministrator = requests_.isAdministrator(client, params.getCredentials());

  auto command = stamper_.own();
  auto root = command->getRoot<schema::Command>();
  root.setCredentials(params.getCredentials());
  root.getDo().setChangeSnapshots(wanted);
  root.getDo().getChangeSnapshots().setAdmin(isAdministrator);
  root.getDo().getChangeSnapshots().setSession(client.session.value);
  // A mirror needs its snapshots to finish an update, to undo it, or to hand over (E6).
  auto mirror = mirrorOn(directory);
  bool isExempt = isAdministrator && (mirror.demoted || replacesCostlyBase(wanted));
  bool needsSpace = mirror.receiver != client.session && !isExempt;
  auto id = co_await detached<Outcome<uint64_t>>(tasks_, change(kj::mv(command), needsSpace));
  if (!id.ok() || !wanted.isCreate()) co_return id.err();
  auto store = queries_.store();
  auto created = meta::findSnapshot(store, *id);
  if (!created) co_return Errno::NO_ENT;
  describeSnapshot(*created, results.initCreated());
  auto suspended = barrier_.suspendedIn(directory);
  results.setSuspendedFiles(static_cast<uint32_t>(suspended.size()));
  // Other users' files may lie in directories that are closed to the caller.
  std::erase_if(suspended, [&](InodeId file) {
    return !isAdministrator && queries_.getattr(file)->uid != params.getCredentials().getUid();
  });
  auto paths = pathsBelow(queries_, directory, suspended);
  auto list = results.initSuspendedPaths(paths.size());
  for (uint32_t i = 0; i < list.size(); ++i) list.set(i, meta::bytesOf(paths[i]));
  co_return Errno::OK;
}

Task<Errno> SnapshotService::serve(TreeClient client, Rpc::DiffParams::Reader params,
                                   Rpc::DiffResults::Builder results) {
  co_return queries_.diff(client.restrictions, params.getQuery(), results.initPage());
}

MirrorInfo SnapshotService::mirrorOn(InodeId directory) {
  auto store = queries_.store();
  return meta::mirrorOn(store, directory).value_or(MirrorInfo());
}

bool SnapshotService::replacesCostlyBase(schema::SnapshotChange::Reader change) {
  // What a source holds for a mirror is freed only by the next update, as in F12.
  if (!change.isCreate() || !mirrorOfBaseName(meta::textOf(change.getCreate().getName())) ||
      !isShortOfSpace(InodeId(change.getDirectory())))
    return false;
  auto store = queries_.store();
  return std::ranges::any_of(
      meta::snapshotsOn(store, InodeId(change.getDirectory())),
      [this](auto& one) { return mirrorOfBaseName(one.name) && held_.bytesOf(one) != 0; });
}

Outcome<uint64_t> SnapshotService::check(schema::Command::Reader command) {
  auto store = queries_.store();
  meta::Context c{store, {rightsOf(command.getCredentials()), store}, {}, {}};
  return meta::checkSnapshotChange(c, command.getDo().getChangeSnapshots());
}

Task<Outcome<uint64_t>> SnapshotService::change(CommandMessage command, bool needsSpace) {
  // A change that would be refused recalls and invalidates nothing.
  auto root = command->getRoot<schema::Command>().asReader();
  auto wanted = root.getDo().getChangeSnapshots();
  auto done = check(root);
  if (done.err() == Errno::BUSY) {
    co_await pins_.settle();
    done = check(root);
  }
  if (!done.ok() || *done != 0) co_return kj::mv(done);
  if (wanted.isCreate() && needsSpace && isShortOfSpace(InodeId(wanted.getDirectory())))
    co_return Errno::NO_SPACE;
  kj::Own<Watches::Change> invalidation;
  if (mayRemoveSnapshots(wanted)) {
    invalidation = watches_.begin({{kAllSnapshots, ""}}, SessionId());
    if (invalidation->waits()) co_await invalidation->forgotten();
  }
  if (wanted.isCreate()) {
    InodeId directory(wanted.getDirectory());
    auto id = co_await barrier_.proposeDrained(directory, kj::mv(command));
    if (!id.ok()) co_return id.err();
    for (const auto& path : pathsBelow(queries_, kRootInode, barrier_.suspendedIn(directory)))
      KJ_LOG(WARNING, "a snapshot lacks the latest writes to a file, whose stores are down", *id,
             path.c_str());
    co_return kj::mv(id);
  }
  auto err = co_await requests_.propose(kj::mv(command));
  if (err != Errno::OK) co_return err;
  co_return uint64_t{0};
}

bool SnapshotService::isShortOfSpace(InodeId directory) {
  // By the directory's own class. "auto" spills, and one full subdirectory must not leave the rest
  // of the tree without snapshots (J8).
  auto store = queries_.store();
  auto storageClass = meta::nearestPolicy(store, directory).policy.storageClass;
  auto space = cluster_.classSpace(storageClass);
  auto available = space.bytesFree +
                   meter_.reclaimable(queries_.past().sums().bytes, cluster_.view(), storageClass);
  return space.settled && available < space.bytes / kFreeShareForSnapshots;
}

// --- background work ---

std::vector<meta::SnapshotRecord> SnapshotService::takenBy(const meta::ScheduleRecord& schedule) {
  auto store = queries_.store();
  auto all = meta::snapshotsOn(store, schedule.directory);
  std::erase_if(all, [&](auto& snapshot) { return !schedule.owns(snapshot); });
  return all;
}

bool SnapshotService::trustsClock(const meta::ScheduleRecord& schedule) {
  // P8. A jump before this term shows only as intervals without a snapshot.
  if (clockWatch_.steadyMs() >= std::min(schedule.everySec * uint64_t{1000}, kClockSettleMsMax))
    return true;
  auto interval = static_cast<uint64_t>(stamper_.now().sec) / schedule.everySec;
  return !clockWatch_.hasJumped() && interval == schedule.lastSec / schedule.everySec + 1;
}

bool SnapshotService::isDue(const meta::ScheduleRecord& schedule) {
  auto failure = failures_.find({schedule.directory, schedule.everySec});
  if (failure != failures_.end() && env_.clock.bootMs() < failure->second.retryMs) return false;
  auto nowSec = static_cast<uint64_t>(stamper_.now().sec);
  if (schedule.lastSec == 0) return true;
  if (nowSec / schedule.everySec == schedule.lastSec / schedule.everySec) return false;
  return trustsClock(schedule) || takenBy(schedule).size() < schedule.keep;
}

CommandMessage SnapshotService::commandOf(const meta::ScheduleRecord& schedule) {
  auto command = stamper_.own();
  auto root = command->getRoot<schema::Command>();
  root.initCredentials().setUid(schedule.owner.uid);
  auto wanted = root.getDo().initChangeSnapshots();
  wanted.setDirectory(schedule.directory.value);
  wanted.setAdmin(schedule.owner.admin);
  auto create = wanted.initCreate();
  create.setName(meta::bytesOf(scheduledName(schedule.everySec, stamper_.now().sec)));
  create.setEverySec(schedule.everySec);
  return command;
}

Task<bool> SnapshotService::removeScheduled(meta::ScheduleRecord schedule, uint64_t id) {
  auto command = commandOf(schedule);
  command->getRoot<schema::Command>().getDo().getChangeSnapshots().setRemove(id);
  auto removed = co_await change(kj::mv(command));
  co_return removed.ok();
}

Task<void> SnapshotService::ageOut(meta::ScheduleRecord schedule) {
  // F12: removes one snapshot that the missed ones would have replaced.
  auto isOver = [&schedule, nowSec = stamper_.now().sec](const meta::SnapshotRecord& snapshot) {
    return std::abs(nowSec / schedule.everySec - snapshot.created.sec / schedule.everySec) >=
           schedule.keep;
  };
  auto taken = takenBy(schedule);
  for (; taken.size() > 1; taken.pop_back()) {
    if (!isOver(taken.back())) continue;
    bool removed = co_await removeScheduled(schedule, taken.back().id);
    if (removed) co_return;
  }
  if (taken.empty() || !isOver(taken[0]) || held_.bytesOf(taken[0]) == 0) co_return;
  auto successor = co_await change(commandOf(schedule), false);
  if (successor.ok() && *successor > taken[0].id) co_await removeScheduled(schedule, taken[0].id);
}

Task<bool> SnapshotService::takeScheduled() {
  clockWatch_.steadyMs();  // notices a jump when it happens
  auto store = queries_.store();
  std::erase_if(failures_, [&store](auto& one) {
    return !meta::findSchedule(store, one.first.first, one.first.second);
  });
  std::erase_if(pausedUntilMs_, [this](auto& one) { return env_.clock.bootMs() >= one.second; });
  for (auto& schedule : meta::schedulesOn(store, InodeId())) {
    std::pair key(schedule.directory, schedule.everySec);
    if ((!schedule.owner.admin && pausedUntilMs_.contains(key)) || !isDue(schedule)) continue;
    if (meta::isPaused(store, schedule)) {
      failures_.erase(key);
      pausedUntilMs_[key] = env_.clock.bootMs() + kPausedCheckMs;
      continue;
    }
    auto id = co_await change(commandOf(schedule));
    if (id.ok()) {
      failures_.erase(key);
      continue;
    }
    auto& failure = failures_[key];
    failure.err = id.err();
    failure.retryMs = env_.clock.bootMs() + kScheduleRetryMs;
    if (id.err() != Errno::NO_SPACE) continue;
    auto nowSec = static_cast<uint64_t>(stamper_.now().sec);
    auto interval = nowSec / schedule.everySec;
    auto nextMs = env_.clock.bootMs() + ((interval + 1) * schedule.everySec - nowSec) * 1000;
    failure.retryMs = std::min(failure.retryMs, nextMs);
    // It may have been changed during the wait.
    auto current = meta::findSchedule(store, schedule.directory, schedule.everySec);
    if (current && trustsClock(*current) &&
        std::exchange(failure.agedInterval, interval) != interval)
      co_await ageOut(*current);
  }
  co_return false;
}

Task<bool> SnapshotService::collectSome() {
  auto store = queries_.store();
  if (meta::uncollectedSnapshot(store) == 0) co_return false;
  auto command = stamper_.own();
  command->getRoot<schema::Command>().getDo().setCollectSnapshots();
  auto err = co_await requests_.propose(kj::mv(command));
  co_return err == Errno::OK;
}

// --- reports ---

SnapshotSummary SnapshotService::summary() {
  auto store = queries_.store();
  auto sums = meta::snapshotSums(store);
  return {sums.count, meter_.ofSnapshots(held_.totalBytes()),
          meta::schedulesOn(store, InodeId()).size(), failures_.size()};
}

void SnapshotService::addHealth(std::vector<HealthSentence>& sentences) {
  if (failures_.empty()) return;
  auto& [key, failure] = *failures_.begin();
  auto paths = queries_.paths(key.first);
  if (!paths.ok() || paths->empty()) return;
  auto others = failures_.size() - 1;
  sentences.push_back(
      {false, "SNAPSHOT_MISSED",
       "a scheduled snapshot of " + paths->front() + " failed: " + whyNoSnapshot(failure.err) +
           (others == 0 ? "" : "; " + std::to_string(others) + " other schedules fail too"),
       "recent changes are in no snapshot; the newest snapshot stays", "it is retried every minute",
       "remove the cause, or end the schedule: `dfs snapshot schedule DIR --off`", 0});
  sentences.back().hide(paths->front());
}

}  // namespace dfs
