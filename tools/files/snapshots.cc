// dfs snapshot, except for restore.

#include "fuse-client/vfs/snapshots.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "fuse-client/paths/snapshot_search.h"
#include "tools/files/files.h"
#include "tools/files/refusal.h"

namespace dfs {
namespace {

JsonObject snapshotRecord(const SnapshotInfo& one, const Operand& place) {
  JsonObject record{{"path", place.given}, {"name", one.name}, {"id", one.id}};
  record.update({{"created", jsonTime(one.created)}, {"uid", one.uid}, {"everySec", one.everySec}});
  record.update({{"held", one.onHold}, {"pinned", one.inUse}});
  record.update({{"bytes", one.size.bytes}, {"inodes", one.size.inodes}});
  record.update({{"heldBytes", one.heldBytes}, {"directoryRemoved", one.directoryRemoved}});
  return record;
}

const char* snapshotState(const SnapshotInfo& one) {
  if (one.onHold) return one.inUse ? "held,in-use" : "held";
  return one.inUse ? "in-use" : "";
}

Task<SnapshotInfo> ownSnapshot(Job& job, Operand operand, std::string name) {
  job.tree().followOnlyTrustedLinks();  // an administrator need not be root
  auto nearby = co_await snapshotsNear(job, operand);
  auto snapshot = nearby.own(name);
  if (!snapshot) failNoSnapshot(operand, name);
  co_return kj::mv(*snapshot);
}

Task<void> changeHold(Job& job, const FileOptions& options, Operand operand, bool onHold) {
  auto snapshot = co_await ownSnapshot(job, operand, options.snapshot);
  auto err = co_await job.remote().answered(
      job.tree().vfs().snapshots().setHold(snapshot.id, onHold, job.tree().caller()));
  if (err == Errno::NO_ENT) failNoSnapshot(operand, options.snapshot);
  explainRefusal(
      operand, err,
      {{Errno::PERM, onHold ? "only its creator or an administrator can hold a snapshot"
                            : "only who holds a snapshot, or an administrator, can release it"}});
  snapshot.onHold = onHold;
  co_await job.report(
      options.json, snapshotRecord(snapshot, operand),
      operand.given + ": snapshot " + snapshot.name + (onHold ? " held" : " released"));
}

Task<void> changeSchedule(Job& job, HeldInode directory, SnapshotSchedule schedule, Operand operand,
                          std::optional<uint32_t> owner = {}) {
  auto caller = job.tree().caller();
  if (owner) caller = {.uid = *owner, .gid = *owner};
  auto err = co_await job.remote().answered(
      job.tree().vfs().snapshots().schedule(directory->ino, schedule, caller));
  auto who = std::string(kWhoTakesSnapshots) + " or another user has set the schedule";
  explainRefusal(operand, err,
                 {{Errno::PERM, who.c_str()},
                  {Errno::AGAIN, "that would remove a snapshot that is in use; try later"},
                  {Errno::INVAL, "only an administrator can keep so many snapshots"},
                  {Errno::OVERFLOW, "the cluster has no room for another schedule"}});
}

}  // namespace

Task<void> takeSnapshot(Job& job, const FileOptions& options, Operand operand) {
  auto directory = co_await job.findDirectory(operand);
  auto made = co_await job.remote().answered(
      job.tree().vfs().snapshots().create(directory->ino, options.snapshot, job.tree().caller()));
  explainNoSnapshot(operand, made.err());
  auto line = "created " + operand.below(std::string("/") + kSnapName + "/" + made->name).given;
  auto record = snapshotRecord(*made, operand);
  std::vector<std::string> suspended;
  for (const auto& path : made->suspendedPaths)
    suspended.push_back(operand.below("/" + path).given);
  record.update({{"suspendedFiles", made->suspendedFiles}, {"suspendedPaths", suspended}});
  co_await job.report(options.json, record, line);
  if (made->suspendedFiles == 0) co_return;
  job.progress().say("warning: the snapshot lacks the latest writes to " +
                     counted(made->suspendedFiles, "file", "files") +
                     " whose stores are down, as after a crash (see `dfs status`)");
  for (const auto& path : suspended) job.progress().say("  " + path);
}

Task<void> listSnapshots(Job& job, const FileOptions& options, Operand operand) {
  auto nearby = co_await snapshotsNear(job, operand);
  auto all = nearby.below;
  auto directory = co_await job.tree().find(operand.path + "/");
  if (directory.ok()) {
    auto visible = co_await unlessRefused(
        job, job.tree().vfs().snapshots().visibleIn((*directory)->ino), operand);
    for (auto& one : visible) all.emplace(one.id, one);
  } else if (all.empty()) {
    failErrno(operand.given, directory.err());
  }
  if (all.empty() && !options.json) co_return job.progress().say(operand.given + ": no snapshots");
  std::string text;
  std::vector<Cells> rows = {{"NAME", "CREATED", "BY", "SIZE", "HELD", "STATE", "DIRECTORY"}};
  for (auto& [id, one] : all) {
    bool enclosing = !nearby.below.contains(id);
    if (auto uid = job.tree().caller().uid; enclosing && uid != 0 && uid != one.uid) {
      one.size = {};  // of a tree that may be closed to the user
      one.heldBytes = 0;
    }
    auto place = enclosing ? operand : operand.below(one.path);
    if (options.json) {
      auto record = snapshotRecord(one, place);
      record["enclosing"] = enclosing;
      text += job.records().next(record);
      continue;
    }
    rows.push_back(
        {one.name, localTime(one.created), job.owners().user(one.uid),
         sizeText(static_cast<double>(one.size.bytes)),
         sizeText(static_cast<double>(one.heldBytes)), snapshotState(one),
         enclosing ? "(enclosing)" : place.given + (one.directoryRemoved ? " (removed)" : "")});
  }
  if (!options.json) text = job.paragraph() + tableText(kj::mv(rows));
  co_await job.print(text);
}

Task<void> deleteSnapshot(Job& job, const FileOptions& options, Operand operand) {
  auto snapshot = co_await ownSnapshot(job, operand, options.snapshot);
  auto err = co_await job.remote().answered(
      job.tree().vfs().snapshots().remove(snapshot.id, job.tree().caller(), options.force));
  const char* busy =
      "the snapshot is held while it is in use by a restore or a copy; wait for that, or use "
      "--force";
  if (options.force)
    busy = "the snapshot is held while it is in use by an administrator; try later";
  if (snapshot.inUse && snapshot.name.find("mirror-") != std::string::npos)
    busy = "the snapshot is in use; a mirror needs its last copy until the next update";
  if (snapshot.onHold) busy = "the snapshot is held; `dfs snapshot release` ends the hold";
  explainRefusal(operand, err,
                 {{Errno::PERM, "only its creator or an administrator can remove a snapshot"},
                  {Errno::BUSY, busy}});
  co_await job.report(options.json, snapshotRecord(snapshot, operand),
                      operand.given + ": snapshot " + snapshot.name + " removed");
}

Task<void> holdSnapshot(Job& job, const FileOptions& options, Operand operand) {
  return changeHold(job, options, kj::mv(operand), true);
}

Task<void> releaseSnapshot(Job& job, const FileOptions& options, Operand operand) {
  return changeHold(job, options, kj::mv(operand), false);
}

Task<void> scheduleSnapshots(Job& job, const FileOptions& options, Operand operand) {
  if (options.keep) job.tree().followOnlyTrustedLinks();
  auto directory = co_await job.findDirectory(operand, kToSearch);
  auto& snapshots = job.tree().vfs().snapshots();
  SnapshotSchedule wanted{options.everySec.value_or(0), options.keep.value_or(0)};
  std::vector<SnapshotSchedule> schedules;
  if (wanted.keep == 0 || options.owner)
    schedules = co_await unlessRefused(job, snapshots.schedules(directory->ino), operand);
  // The owner may no longer be allowed to set it, as under a quota.
  auto isWanted = [&](auto& one) {
    return one.uid == options.owner && one.everySec == wanted.everySec && one.keep == wanted.keep;
  };
  if (wanted.keep != 0 && std::ranges::none_of(schedules, isWanted)) {
    co_await changeSchedule(job, directory, wanted, operand, options.owner);
    schedules = co_await unlessRefused(job, snapshots.schedules(directory->ino), operand);
  }
  bool any = false;
  for (auto one : schedules) {
    if (options.keep == 0U && options.everySec.value_or(one.everySec) == one.everySec) {
      one.keep = 0;
      co_await changeSchedule(job, directory, one, operand);
      continue;
    }
    any = true;
    JsonObject record{{"path", operand.given}, {"everySec", one.everySec}};
    record.update({{"keep", one.keep}, {"paused", one.paused}, {"uid", one.uid}});
    co_await job.report(options.json, record,
                        operand.given + ": a snapshot every " + exactDuration(one.everySec) +
                            ", keeping " + std::to_string(one.keep) +
                            (one.paused ? " (paused by an enforced retention rule)" : ""));
  }
  if (!any && !options.json) co_await job.print(shown(operand.given) + ": no schedule\n");
}

}  // namespace dfs
