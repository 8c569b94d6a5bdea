// dfs snapshot restore.

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "fuse-client/paths/directory_reader.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/quotas.h"
#include "tools/files/files.h"
#include "tools/files/refusal.h"
#include "tools/restore/restore_target.h"
#include "tools/restore/snapshot_restore.h"

#include <sys/stat.h>

#include <algorithm>

namespace dfs {
namespace {

struct PathStep {
  std::string path;
  Spot spot;                             // of an existing directory
  std::optional<SnapshotInfo> snapshot;  // what the snapshot's name means there
};

Task<std::vector<PathStep>> stepsTo(Job& job, Operand operand, std::string snapshot) {
  // From the root, as far as the path exists.
  std::vector<PathStep> steps;
  for (size_t end = 0;; end = std::min(operand.path.find('/', end + 1), operand.path.size())) {
    auto path = operand.path.substr(0, end);
    auto spot = co_await job.tree().locate(path, LastLink::FOLLOW);
    if (!spot.ok() && !leadsNowhere(spot.err())) failErrno(operand.given, spot.err());
    if (!spot.ok() || !spot->inode || !spot->inode->isDirectory()) break;
    auto visible = co_await unlessRefused(
        job, job.tree().vfs().snapshots().visibleIn((*spot->inode)->ino), operand);
    steps.push_back({path, *spot, std::nullopt});
    for (auto& one : visible) {
      if (one.name == snapshot) steps.back().snapshot = one;
    }
    if (end == operand.path.size()) break;
  }
  co_return steps;
}

Task<bool> shadows(Tree& tree, SnapshotInfo chosen, PathStep above, std::string path) {
  // Whether another user's snapshot hides one of the caller's or root's that also has the path.
  auto isTrusted = [&tree](uint32_t uid) { return uid == 0 || uid == tree.caller().uid; };
  if (!above.snapshot || isTrusted(chosen.uid) || !isTrusted(above.snapshot->uid)) co_return false;
  // The name server names scheduled snapshots by their time, so these show the same second.
  if (chosen.everySec != 0 && above.snapshot->everySec != 0) co_return false;
  path.insert(above.path.size(), std::string("/") + kSnapName + "/" + chosen.name);
  auto found = co_await tree.find(path);
  co_return found.err() != Errno::NO_ENT;
}

Task<bool> mayBeSwapped(Tree& tree, Spot spot, uint32_t owner, Time taken) {
  // Whether it got its name after `taken`, where others than `owner` and root can rename.
  auto& parent = *spot.directory;
  auto& directory = **spot.inode;
  auto isOther = [owner](uint32_t uid) { return uid != 0 && uid != owner; };
  bool isShared = (parent.mode & (S_IWGRP | S_IWOTH)) != 0 &&
                  ((parent.mode & S_ISVTX) == 0 || isOther(directory.uid));
  if (spot.name.empty() || !(isShared || isOther(parent.uid))) co_return false;
  PastScope scope{parent.ino, spot.name, tree.caller()};
  auto versions = co_await tree.vfs().past().versions(scope);
  auto named = directory.ctime;  // at the latest
  if (versions.ok()) {
    for (auto& one : *versions) {
      if (one.ending == schema::Ending::NONE && one.attr.ino == directory.ino &&
          one.since != Time())
        named = one.since;
    }
  }
  co_return taken < named;
}

Task<void> refuseIfAmbiguous(Job& job, Operand operand, std::string name, uint32_t owner,
                             std::optional<SnapshotInfo> chosen) {
  auto& tree = job.tree();
  auto steps = co_await stepsTo(job, operand, name);
  for (auto step = steps.rbegin(); step != steps.rend() && !chosen; ++step) chosen = step->snapshot;
  if (!chosen) co_return;
  auto ambiguous = operand.given + ": the snapshot name " + name + " is ambiguous: ";
  bool swapped = false;
  for (auto& step : steps) {
    bool hides = co_await shadows(tree, *chosen, step, operand.path);
    if (hides) {
      failCommand(kExitUnsafe,
                  ambiguous + "one taken by " + job.owners().user(chosen->uid) +
                      " hides that of an enclosing directory; use it with --force, or remove it "
                      "with `dfs snapshot rm` to use the enclosing one");
    }
    if (!swapped && tree.caller().uid == 0 && !chosen->directoryRemoved)
      swapped = co_await mayBeSwapped(tree, step.spot, owner, chosen->created);
    if ((*step.spot.inode)->ino == chosen->directory) break;
  }
  if (!swapped) co_return;
  auto all = co_await unlessRefused(
      job, tree.vfs().snapshots().below(tree.vfs().root(), tree.caller()), operand);
  if (std::ranges::count(all, name, &SnapshotInfo::name) < 2) co_return;
  failCommand(kExitUnsafe,
              ambiguous + "this directory of " + job.owners().user(owner) +
                  " may have been moved here since, and another has a snapshot of that name; find "
                  "the right one with `dfs snapshot ls`, and confirm it with --force");
}

Task<Spot> emptyTarget(Job& job, Operand place) {
  auto spot =
      co_await job.remote().must(job.tree().locate(place.path, LastLink::FOLLOW), place.given);
  if (job.tree().isPast(spot.inode ? **spot.inode : *spot.directory))
    failErrno(place.given, Errno::RO_FS);
  if (!spot.inode) co_return spot;
  bool isEmpty = co_await job.remote().must(isEmptyDirectory(job.tree(), *spot.inode), place.given);
  if (!isEmpty) failCommand(kExitFailed, place.given + " is not empty; use --to with a new name");
  co_return spot;
}

Task<std::optional<Spot>> rollbackTarget(Job& job, const FileOptions& options, Operand place,
                                         std::optional<SnapshotInfo> own) {
  // None: in a dry run, a parent is missing.
  if (options.target) co_return co_await emptyTarget(job, place);
  if (own && !own->directoryRemoved) {
    auto spot =
        co_await job.remote().must(job.tree().locate(place.path, LastLink::FOLLOW), place.given);
    if (!spot.inode || (*spot.inode)->ino != own->directory) failErrno(place.given, kRedirected);
    co_return spot;
  }
  auto spot = co_await job.remote().answered<Outcome<Spot>>(
      locateRollbackTarget(job.tree(), place.path, options.snapshot, MissingParents::REFUSE));
  if (spot.err() == Errno::NO_ENT) {
    job.progress().say(place.given +
                       ": missing directories above it are created with mode 0700, and without "
                       "their former storage policies and quotas; check with `dfs policy show`");
    if (options.dryRun) co_return std::nullopt;
    spot = co_await job.remote().answered<Outcome<Spot>>(
        locateRollbackTarget(job.tree(), place.path, options.snapshot, MissingParents::CREATE));
  }
  if (!spot.ok()) failErrno(place.given, spot.err());
  co_return kj::mv(*spot);
}

Task<void> refuseIfTooLarge(Job& job, Usage size, HeldInode target, Operand place) {
  auto asked = job.tree().vfs().quotas().usage(target->ino, Quotas::Freshness::COMMITTED);
  auto quota = co_await unlessRefused(job, kj::mv(asked), place);
  if (!exceeds(size, quota.limit)) co_return;
  failCommand(kExitFailed,
              place.given + ": the snapshot (" + sizeText(static_cast<double>(size.bytes)) + ", " +
                  entriesText(size.inodes) +
                  ") exceeds its quota; raise that, or restore --to another directory");
}

void explainRollbackFailure(const Operand& place, Errno err) {
  explainRefusal(place, err,
                 {{Errno::NOT_DIR, "something else is in its place; move that away"},
                  {Errno::BUSY, "too many copies from snapshots are running; try later"},
                  {Errno::STALE, "the snapshot or the directory was removed during the restore"}});
}

Task<void> previewRollback(Job& job, const FileOptions& options, Operand place, HeldInode from,
                           std::optional<Spot> to) {
  constexpr const char* kVerbs[] = {"create", "replace", "update", "remove"};  // by Kind
  if (to && !to->inode) co_await job.remote().demand(*to->directory, kToWrite, place.given);
  Tally tally(job, place, nullptr);
  std::vector<PlannedChange> changes;
  auto present = to ? to->inode : std::nullopt;
  auto err = co_await tally.watch(previewRestore(job.tree(), from, present, tally, changes));
  explainRollbackFailure(place, err);
  if (!changes.empty()) job.succeeded();
  std::string text;
  std::map<std::string, std::vector<std::string>> paths;
  for (auto& change : changes) {
    std::string verb = kVerbs[static_cast<size_t>(change.kind)];
    auto& path = paths[verb].emplace_back(place.below(change.path).given);
    if (!options.json && !options.quiet) text += "would " + verb + " " + shown(path) + "\n";
  }
  co_await job.print(kj::mv(text));
  if (!options.target)
    co_await tally.restoreSettings(SettingsRestorer::Mode::PREVIEW, options.quiet);
  auto removed = paths["remove"].size(), restored = changes.size() - removed;
  JsonObject record{{"path", place.given}, {"restored", restored}};
  record.update({{"removed", removed}, {"dryRun", true}});
  for (auto* verb : kVerbs) record[verb] = paths[verb];
  co_await job.report(options.json, record,
                      place.given + ": " + entriesText(restored) + " would be restored, " +
                          std::to_string(removed) + " removed; nothing was changed");
}

Task<void> rollBack(Job& job, const FileOptions& options, Operand place, HeldInode from, Spot to) {
  Tally tally(job, place, options.verbose ? "restored" : nullptr);
  if (!options.target) tally.restorePoliciesFirst();
  auto err = co_await tally.watch(restoreSnapshot(job.tree(), from, to, tally));
  if (!options.target) co_await tally.restoreSettings(SettingsRestorer::Mode::APPLY, options.quiet);
  explainRollbackFailure(place, err);
  if (options.quiet && !options.json) co_return;
  JsonObject record{{"path", place.given}, {"restored", tally.entries()}};
  record["removed"] = tally.entriesPruned();
  co_await job.report(options.json, record,
                      place.given + ": " + entriesText(tally.entries()) + " restored, " +
                          std::to_string(tally.entriesPruned()) + " removed");
}

}  // namespace

Task<void> revertToSnapshot(Job& job, const FileOptions& options, Operand operand) {
  auto& tree = job.tree();
  tree.followOnlyTrustedLinks();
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
  if (from.err() == Errno::NO_ENT || from.err() == Errno::INVAL)
    failNoSnapshot(operand, options.snapshot);
  explainRefusal(operand, from.err());
  if (!from->isDirectory())
    failCommand(kExitUsage,
                operand.given + " is not a directory; use `dfs restore FILE --at NAME`");
  if (!options.force) co_await refuseIfAmbiguous(job, operand, options.snapshot, (*from)->uid, own);

  auto place = options.target.value_or(operand);
  auto to = co_await rollbackTarget(job, options, place, own);
  if (own && to && to->inode && to->inode->isDirectory())
    co_await refuseIfTooLarge(job, own->size, *to->inode, place);
  if (options.dryRun) co_return co_await previewRollback(job, options, place, *from, to);
  co_await rollBack(job, options, place, *from, *to);
}

}  // namespace dfs
