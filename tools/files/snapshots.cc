// dfs snapshot.

#include "fuse-client/vfs/snapshots.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "fuse-client/paths/directory_reader.h"
#include "fuse-client/paths/snapshot_restore.h"
#include "fuse-client/paths/snapshot_search.h"
#include "fuse-client/vfs/quotas.h"
#include "tools/files/files.h"
#include "tools/files/refusal.h"

namespace dfs {
namespace {

constexpr const char* kWhoTakesSnapshots =
    "only its owner can take snapshots of it, and only an administrator where a quota applies";

Task<NearbySnapshots> snapshotsNear(Job& job, Operand operand) {
  auto found = co_await job.remote().answered<Outcome<NearbySnapshots>>(
      findSnapshots(job.tree(), operand.path));
  if (found.err() == Errno::RO_FS)
    failCommand(kExitUsage, operand.given + ": name the directory itself, without .snap");
  explainRefusal(operand, found.err());
  co_return kj::mv(*found);
}

[[noreturn]] void failNoSnapshot(const Operand& operand, const std::string& name) {
  failCommand(kExitNotFound, operand.given + " has no snapshot named " + name +
                                 "; `dfs snapshot ls` lists them with their directories");
}

JsonRecord snapshotRecord(const SnapshotInfo& one, const Operand& place) {
  auto record = JsonRecord().text("path", place.given).text("name", one.name).number("id", one.id);
  record.moment("created", one.created).number("uid", one.uid).number("everySec", one.everySec);
  record.number("bytes", one.size.bytes).number("inodes", one.size.inodes);
  return record.number("heldBytes", one.heldBytes).flag("directoryRemoved", one.directoryRemoved);
}

Task<Spot> emptyTarget(Job& job, Operand place) {
  auto spot =
      co_await job.remote().must(job.tree().locate(place.path, LastLink::FOLLOW), place.given);
  if (job.tree().isPast(spot.inode ? **spot.inode : *spot.directory))
    failErrno(place.given, Errno::RO_FS);
  if (!spot.inode) co_return spot;
  DirectoryReader reader(job.tree(), *spot.inode);
  auto page = co_await job.remote().must(reader.next(), place.given);
  if (!page.empty())
    failCommand(kExitFailed, place.given + " is not empty; use --to with a new name");
  co_return spot;
}

Task<Spot> originalPlace(Job& job, Operand place, LastLink last) {
  // Missing parents are made private: the snapshot does not say whom they kept out.
  auto caller = job.tree().caller();
  caller.umask = 077;
  Tree maker(job.tree().host(), caller);
  auto path = place.path.substr(0, place.path.find_last_not_of('/') + 1);
  co_await job.remote().must(maker.makeDirectories(path.substr(0, path.rfind('/') + 1)),
                             place.given);
  co_return co_await job.remote().must(job.tree().locate(path, last), place.given);
}

Task<void> refuseIfTooLarge(Job& job, Usage size, HeldInode target, Operand place) {
  // The restore would remove files, and then stop half way.
  auto asked = job.tree().vfs().quotas().usage(target->ino, Quotas::Freshness::COMMITTED);
  auto quota = co_await unlessRefused(job, kj::mv(asked), place);
  if (!exceeds(size, quota.limit)) co_return;
  failCommand(kExitFailed,
              place.given + ": the snapshot (" + sizeText(static_cast<double>(size.bytes)) + ", " +
                  entriesText(size.inodes) +
                  ") exceeds its quota; raise that, or restore --to another directory");
}

Task<void> changeSchedule(Job& job, HeldInode directory, SnapshotSchedule schedule,
                          Operand operand) {
  auto err = co_await job.remote().answered(
      job.tree().vfs().snapshots().schedule(directory->ino, schedule, job.tree().caller()));
  auto who = std::string(kWhoTakesSnapshots) + " or another user has set the schedule";
  explainRefusal(operand, err,
                 {{Errno::PERM, who.c_str()},
                  {Errno::INVAL, "only an administrator can keep so many snapshots"},
                  {Errno::OVERFLOW, "the cluster has no room for another schedule"}});
}

}  // namespace

Task<void> takeSnapshot(Job& job, const FileOptions& options, Operand operand) {
  auto directory = co_await job.findDirectory(operand);
  auto made = co_await job.remote().answered(
      job.tree().vfs().snapshots().create(directory->ino, options.snapshot, job.tree().caller()));
  explainRefusal(
      operand, made.err(),
      {{Errno::PERM, kWhoTakesSnapshots},
       {Errno::EXIST, "a snapshot of that name already exists"},
       {Errno::OVERFLOW, "it or the cluster has too many snapshots; remove some"},
       {Errno::NO_SPACE, "no snapshot is taken while less than a tenth of the cluster is free"}});
  auto line = "created " + operand.below(std::string("/") + kSnapName + "/" + made->name).given;
  co_await job.report(options.json, snapshotRecord(*made, operand), line);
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
  std::vector<Cells> rows = {{"NAME", "CREATED", "BY", "SIZE", "HELD", "DIRECTORY"}};
  for (auto& [id, one] : all) {
    bool enclosing = !nearby.below.contains(id);
    if (auto uid = job.tree().caller().uid; enclosing && uid != 0 && uid != one.uid) {
      one.size = {};  // of a tree that may be closed to the user
      one.heldBytes = 0;
    }
    auto place = enclosing ? operand : operand.below(one.path);
    if (options.json) {
      text += job.records().next(snapshotRecord(one, place).flag("enclosing", enclosing));
      continue;
    }
    rows.push_back(
        {one.name, localTime(one.created), job.owners().user(one.uid),
         sizeText(static_cast<double>(one.size.bytes)),
         sizeText(static_cast<double>(one.heldBytes)),
         enclosing ? "(enclosing)" : place.given + (one.directoryRemoved ? " (removed)" : "")});
  }
  if (!options.json) text = job.paragraph() + tableText(kj::mv(rows));
  co_await job.print(text);
}

Task<void> deleteSnapshot(Job& job, const FileOptions& options, Operand operand) {
  auto nearby = co_await snapshotsNear(job, operand);
  auto snapshot = nearby.own(options.snapshot);
  if (!snapshot) failNoSnapshot(operand, options.snapshot);
  auto err = co_await job.remote().answered(
      job.tree().vfs().snapshots().remove(snapshot->id, job.tree().caller()));
  explainRefusal(operand, err,
                 {{Errno::PERM, "only its creator or an administrator can remove a snapshot"}});
  co_await job.report(options.json, snapshotRecord(*snapshot, operand),
                      operand.given + ": snapshot " + snapshot->name + " removed");
}

Task<void> revertToSnapshot(Job& job, const FileOptions& options, Operand operand) {
  auto& tree = job.tree();
  auto nearby = co_await snapshotsNear(job, operand);
  auto own = nearby.own(options.snapshot);
  // A symbolic link that has taken the directory's place must not redirect the removals.
  auto last = own && !own->directoryRemoved ? LastLink::FOLLOW : LastLink::KEEP;
  Outcome<HeldInode> from = Errno::NO_ENT;
  if (own) {
    from = co_await hold(tree.host(), tree.vfs().snapshots().enter(*own));
  } else if (namesSnapshot(options.snapshot)) {
    from = co_await tree.findAt(operand.path, options.snapshot, last);
  }
  if (from.err() == Errno::NO_ENT || from.err() == Errno::INVAL) failNoSnapshot(operand, options.snapshot);
  explainRefusal(operand, from.err());
  if (!from->isDirectory())
    failCommand(kExitUsage,
                operand.given + " is not a directory; use `dfs restore FILE --at NAME`");

  auto place = options.target.value_or(operand);
  auto locating = options.target ? emptyTarget(job, place) : originalPlace(job, place, last);
  auto to = co_await kj::mv(locating);
  if (own && to.inode && to.inode->isDirectory())
    co_await refuseIfTooLarge(job, own->size, *to.inode, place);
  Tally tally(job, place, options.verbose ? "restored" : nullptr);
  auto err = co_await tally.watch(restoreSnapshot(tree, *from, to, tally));
  explainRefusal(place, err,
                 {{Errno::NOT_DIR, "something else is in its place; move that away"},
                  {Errno::STALE, "the snapshot or the directory was removed during the restore"}});
  if (options.quiet && !options.json) co_return;
  auto record = JsonRecord().text("path", place.given).number("restored", tally.entries());
  co_await job.report(options.json, record.number("removed", tally.entriesPruned()),
                      place.given + ": " + entriesText(tally.entries()) + " restored, " +
                          std::to_string(tally.entriesPruned()) + " removed");
}

Task<void> scheduleSnapshots(Job& job, const FileOptions& options, Operand operand) {
  auto directory = co_await job.findDirectory(operand, kToSearch);
  auto& snapshots = job.tree().vfs().snapshots();
  SnapshotSchedule wanted{options.everySec.value_or(0), options.keep.value_or(0)};
  if (wanted.keep != 0) co_await changeSchedule(job, directory, wanted, operand);
  auto schedules = co_await unlessRefused(job, snapshots.schedules(directory->ino), operand);
  bool any = false;
  for (auto one : schedules) {
    if (options.keep == 0U && options.everySec.value_or(one.everySec) == one.everySec) {
      one.keep = 0;
      co_await changeSchedule(job, directory, one, operand);
      continue;
    }
    any = true;
    auto record = JsonRecord().text("path", operand.given).number("everySec", one.everySec);
    co_await job.report(options.json, record.number("keep", one.keep),
                        operand.given + ": a snapshot every " + exactDuration(one.everySec) +
                            ", keeping " + std::to_string(one.keep));
  }
  if (!any && !options.json) co_await job.print(shown(operand.given) + ": no schedule\n");
}

}  // namespace dfs
