// dfs rm, mv, cp and mkdir.

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/paths/move_by_copy.h"
#include "tools/files/files.h"

namespace dfs {
namespace {

struct Destination {
  Operand place;
  Spot spot;
};

void refuseNameless(const Spot& spot, const Operand& operand) {
  if (!spot.name.empty()) return;
  failCommand(
      kExitUsage,
      operand.given +
          ": the root, \".\" and \"..\" cannot be removed or moved; name their contents instead");
}

Task<Destination> destinationOf(Job& job, const FileOptions& options, Operand source,
                                bool isDirectory, LastLink last) {
  // A target that is a directory takes the source under its own name.
  auto place = *options.target;
  auto directory =
      co_await job.remote().answered<Outcome<HeldInode>>(job.tree().find(place.path + "/"));
  if (directory.ok() && !options.exactTarget) {
    place = place.below("/" + baseName(source.path));
  } else if (job.operands() > 1) {
    failCommand(kExitUsage, place.given + ": with several sources the target must be a directory");
  } else if (!directory.ok() && place.path.ends_with("/") && !isDirectory) {
    failErrno(place.given, directory.err());
  }
  if (!job.claim(place.path) && !isDirectory) {
    failCommand(kExitFailed, source.given + ": another source has just become " + place.given +
                                 "; give this one another name");
  }
  auto spot = co_await job.remote().must(job.tree().locate(place.path, last), place.given);
  co_return Destination{place, spot};
}

void refuseUnlessDone(Errno err, const FileOptions& options, const Operand& from,
                      const Operand& to) {
  if (err == Errno::OK || (err == Errno::EXIST && options.noClobber)) return;
  auto both = from.given + " to " + to.given;
  if (err == Errno::INVAL)
    failCommand(kExitUsage, both + ": the target is the source itself, or is inside it");
  if (err == Errno::X_DEV) failCommand(kExitFailed, both + ": " + errorText(err));
  failErrno(both, err);
}

Task<Errno> copyAndRemove(Job& job, const FileOptions& options, Operand source, Spot from,
                          Destination to) {
  // Failures below the top are reported here, and end the command.
  Tally tally(job, source, nullptr);
  MoveByCopy move(job.tree(), from, to.spot, tally);
  auto err = co_await job.remote().answered<Errno>(move.checkTarget(!options.noClobber));
  if (err != Errno::OK) co_return err;
  auto both = source.given + " to " + to.place.given;
  if (from.inode->isFile()) job.progress().expect((*from.inode)->size);
  err = co_await job.remote().answered<Errno>(move.copy());
  if (err != Errno::OK && tally.errorOfTop() == Errno::OK)
    failCommand(exitCodeFor(err), both + ": nothing was moved");
  if (err == Errno::OK)
    err = co_await job.remote().answered<Errno>(move.finish(!options.noClobber));
  co_await tally.restoreSettings(SettingsRestorer::Mode::APPLY, /*quiet=*/true);
  if (err == Errno::OK || !move.hasNewName()) co_return err;
  std::string why = err == kFileChanged ? "it has changed meanwhile" : errorText(err);
  failCommand(kExitPartial, both + ": copied, but not all of the source is removed: " + why);
}

}  // namespace

Task<void> removeFile(Job& job, const FileOptions& options, Operand operand) {
  auto spot = co_await job.remote().answered<Outcome<Spot>>(
      job.tree().locate(operand.path, LastLink::KEEP));
  auto err = spot.ok() && !spot->inode ? Errno::NO_ENT : spot.err();
  if (options.force && (err == Errno::NO_ENT || err == Errno::NOT_DIR)) co_return;
  if (err != Errno::OK) failErrno(operand.given, err);
  refuseNameless(*spot, operand);
  if (options.recursive) {
    Tally tally(job, operand, options.verbose ? "removed" : nullptr);
    err = co_await tally.watch(removeTree(job.tree(), *spot, tally));
    if (err != Errno::OK) failErrno(operand.given, err);
    co_return;
  }
  if (spot->inode->isDirectory() && !options.emptyDirectories) {
    failCommand(kExitUsage, operand.given + " is a directory; -r removes it recursively");
  }
  co_await job.remote().must(job.tree().remove(*spot), operand.given);
  if (options.verbose) job.progress().say("removed " + operand.given);
}

Task<void> moveFile(Job& job, const FileOptions& options, Operand operand) {
  auto from =
      co_await job.remote().must(job.tree().locate(operand.path, LastLink::KEEP), operand.given);
  if (!from.inode) failErrno(operand.given, Errno::NO_ENT);
  refuseNameless(from, operand);
  auto to =
      co_await destinationOf(job, options, operand, from.inode->isDirectory(), LastLink::KEEP);
  auto err = Errno::INVAL;
  if (!to.spot.inode || (*to.spot.inode)->ino != (*from.inode)->ino) {
    err = co_await job.remote().answered(job.tree().move(from, to.spot, !options.noClobber));
  }
  if (err == Errno::X_DEV) {
    auto asking =
        moveNeedsCopy(job.tree().vfs(), *from.inode, from.directory->ino, to.spot.directory->ino);
    bool copies = co_await job.remote().must(kj::mv(asking), operand.given);
    if (copies) err = co_await copyAndRemove(job, options, operand, from, to);
  }
  refuseUnlessDone(err, options, operand, to.place);
  if (options.verbose && err == Errno::OK)
    job.progress().say("moved " + operand.given + " to " + to.place.given);
}

Task<void> copyFile(Job& job, const FileOptions& options, Operand operand) {
  // As cp(1): -r copies a link as a link, and a file is written through a link.
  auto last = options.recursive && !operand.path.ends_with("/") ? LastLink::KEEP : LastLink::FOLLOW;
  auto from = co_await job.find(operand, options.at, last);
  if (from.isDirectory() && !options.recursive) {
    failCommand(kExitUsage, operand.given + " is a directory; -r copies it recursively");
  }
  last = from.isSymlink() ? LastLink::KEEP : LastLink::FOLLOW;
  auto to = co_await destinationOf(job, options, operand, from.isDirectory(), last);
  CopyOptions how{.preserve = options.preserve};
  if (options.force) how.ifTaken = IfTaken::FORCE;
  if (options.noClobber) how.ifTaken = IfTaken::REFUSE;
  if (!options.recursive) job.progress().expect(from->size);
  Tally tally(job, operand, options.verbose ? "copied" : nullptr);
  auto err = co_await tally.watch(copyTree(job.tree(), from, to.spot, how, tally));
  refuseUnlessDone(err, options, operand, to.place);
}

Task<void> makeDirectory(Job& job, const FileOptions& options, Operand operand) {
  auto& remote = job.remote();
  auto path = operand.path.substr(0, operand.path.find_last_not_of('/') + 1);
  if (options.parents) {
    co_await remote.must(job.tree().makeDirectories(path.substr(0, path.rfind('/') + 1)),
                         operand.given);
  }
  auto spot = co_await remote.must(job.tree().locate(path, LastLink::KEEP), operand.given);
  auto made = co_await remote.answered(job.tree().makeDirectory(spot, options.mode.value_or(0777)));
  if (made.err() == Errno::EXIST && options.parents) {
    co_await remote.must(job.tree().find(path + "/"), operand.given);
    co_return;
  }
  if (!made.ok()) failErrno(operand.given, made.err());
  if (!options.mode) co_return;
  SetAttr set;
  set.mode = true;
  set.to.mode = *options.mode | ((*made)->mode & S_ISGID);
  co_await remote.must(remote.vfs().setattr((*made)->ino, set, nullptr, remote.caller()),
                       operand.given);
}

}  // namespace dfs
