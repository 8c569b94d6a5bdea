// dfs snapshot restore.

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "fuse-client/paths/directory_reader.h"
#include "fuse-client/paths/restore_target.h"
#include "fuse-client/paths/snapshot_restore.h"
#include "fuse-client/vfs/quotas.h"
#include "tools/files/files.h"
#include "tools/files/refusal.h"

namespace dfs {
namespace {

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
  auto missing = options.dryRun ? MissingParents::REFUSE : MissingParents::CREATE;
  auto spot = co_await job.remote().answered<Outcome<Spot>>(
      locateRollbackTarget(job.tree(), place.path, options.snapshot, missing));
  if (options.dryRun && spot.err() == Errno::NO_ENT) co_return std::nullopt;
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
  auto record = JsonRecord().text("path", place.given).number("restored", restored);
  record.number("removed", removed).flag("dryRun", true);
  for (auto* verb : kVerbs) record.texts(verb, paths[verb]);
  co_await job.report(options.json, record,
                      place.given + ": " + entriesText(restored) + " would be restored, " +
                          std::to_string(removed) + " removed; nothing was changed");
}

Task<void> rollBack(Job& job, const FileOptions& options, Operand place, HeldInode from, Spot to) {
  Tally tally(job, place, options.verbose ? "restored" : nullptr);
  auto err = co_await tally.watch(restoreSnapshot(job.tree(), from, to, tally));
  if (!options.target) co_await tally.restoreSettings(SettingsRestorer::Mode::APPLY, options.quiet);
  explainRollbackFailure(place, err);
  if (options.quiet && !options.json) co_return;
  auto record = JsonRecord().text("path", place.given).number("restored", tally.entries());
  co_await job.report(options.json, record.number("removed", tally.entriesPruned()),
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

  auto place = options.target.value_or(operand);
  auto to = co_await rollbackTarget(job, options, place, own);
  if (own && to && to->inode && to->inode->isDirectory())
    co_await refuseIfTooLarge(job, own->size, *to->inode, place);
  if (options.dryRun) co_return co_await previewRollback(job, options, place, *from, to);
  co_await rollBack(job, options, place, *from, *to);
}

}  // namespace dfs
