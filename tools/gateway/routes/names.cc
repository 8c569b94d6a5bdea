// MKCOL, DELETE, MOVE and COPY. Each is on disk before it is answered.

#include "fuse-client/paths/likeness.h"
#include "fuse-client/paths/loss_check.h"
#include "fuse-client/paths/move_by_copy.h"
#include "fuse-client/paths/new_file.h"
#include "fuse-client/paths/recursive.h"
#include "fuse-client/paths/tree_iterator.h"
#include "tools/gateway/routes/guard.h"
#include "tools/gateway/routes/routes.h"
#include "tools/gateway/routes/settings_observer.h"
#include "tools/gateway/routes/usage.h"

namespace dfs::gateway {
namespace {

void refuseTop(const Names& names) {
  if (names.empty()) refuse(403, "the top directory cannot be removed, moved or replaced");
}

bool goesDeep(const Call& call, bool mayBeFlat) {
  auto depth = lowered(call.field("depth"));
  if (depth.empty() || depth == "infinity") return true;
  if (depth != "0" || !mayBeFlat) refuse(400, "this method does not take that Depth; leave it out");
  return false;
}

Task<void> checkRemoval(Call& call, Spot spot) {
  refuseTop(call.target.names);
  if (!spot.inode) refuse(Errno::NO_ENT);
  if (call.isPast(spot)) refuse(Errno::RO_FS);
  goesDeep(call, !spot.inode->isDirectory());
  co_await checkConditions(call, call.target.names, spot);
  co_await checkDavLocks(call, call.target.names, Change::NAME);
  co_await checkProgramLocks(call, spot);
}

Task<void> unlockRemoved(Call& call, Names names) {
  auto top = call.inCluster(names);
  auto locks = co_await call.services.locks.around(top);
  for (auto& lock : locks) {
    if (!isWithin(lock.path, top)) continue;
    auto found = co_await call.services.state.tree().find(pathOf(lock.path), LastLink::KEEP);
    if (found.err() == Errno::NO_ENT) co_await call.services.locks.remove(lock);
  }
}

Task<std::optional<Response>> removeAll(Call& call, Names names, Spot spot) {
  // The answer to the request, if some members are left.
  co_await must(call.tree.may(*spot.directory, kToWrite));  // or it would only be emptied
  TreeFailures failures(names);
  auto err = co_await removeTree(call.tree, spot, failures);
  auto partial = failures.multistatus(err);
  if (partial) {
    co_await unlockRemoved(call, names);
    co_await call.services.state.sync();
  } else {
    co_await call.services.locks.removeWithin(call.inCluster(names));
  }
  co_return kj::mv(partial);
}

Names destinationOf(const Call& call) {
  auto url = call.field("destination");
  if (url.empty()) refuse(400, "the Destination header is missing");
  if (!isOnHost(url, call.field("host")))
    refuse(502, "the Destination is on another host, or a proxy has changed the Host header");
  if (url.find('?') != url.npos) refuse(400, "a Destination has no query; write a ? as %3F");
  auto names = parseTarget(url).names;
  refuseTop(names);
  return names;
}

bool mayOverwrite(const Call& call) {
  auto word = lowered(call.field("overwrite"));
  if (!word.empty() && word != "t" && word != "f") refuse(400, "Overwrite must be T or F");
  return word != "f";
}

[[noreturn]] void refuseTaken() {
  refuse(412, "the destination already exists; choose another name, or send Overwrite: T");
}

bool isRecentUpload(const Call& call, const Attr& file) {
  constexpr int64_t kSaveSec = 3600;
  auto& caller = call.identity.caller;
  return file.kind == schema::Kind::FILE && file.nlink == 1 && file.uid == caller.uid &&
         file.mode == (0666 & ~caller.umask) &&
         call.tree.host().env().clock.wallTime().sec - file.btime.sec < kSaveSec;
}

Task<Spot> keepRightsOnSave(Call& call, Spot from, Spot to) {
  // Programs save by a PUT under a temporary name and a MOVE, and WebDAV gives them no way to set the old rights first.
  if (!to.inode || !to.inode->isFile() || from.directory->ino != to.directory->ino) co_return from;
  auto fresh = **from.inode, old = **to.inode;
  if (!isRecentUpload(call, fresh)) co_return from;
  auto acl = co_await must(call.tree.accessList(old));
  if (acl.empty() && old.uid == fresh.uid && old.gid == fresh.gid && old.mode == fresh.mode)
    co_return from;
  co_await must(call.tree.may(*to.directory, kToWrite));
  auto err = co_await mayTake(call.tree, to, IfTaken::UPDATE);
  if (err == Errno::ACCESS) co_return from;  // no save, since the user cannot write it
  must(err);
  co_await must(succeed(call.tree, old, fresh.ino, std::nullopt));
  // The source with its new rights. If its contents have changed too, it keeps the outdated version.
  auto now = co_await must(call.tree.refreshed(*from.inode));
  if (now->size == fresh.size && now->mtime == fresh.mtime) from.inode = now;
  co_return from;
}

Task<void> refuseInside(Call& call, HeldInode directory, HeldInode outer) {
  bool inside = co_await must(call.tree.isInside(directory, outer));
  if (inside) refuse(403, "source and destination are nested in each other");
}

bool mustBeCleared(const Spot& from, const Spot& to) {
  // Only a file takes the place of a file in one step.
  return to.inode && (from.inode->isDirectory() || to.inode->isDirectory());
}

void refuseSame(const Spot& from, const Spot& to) {
  if (to.inode && (*to.inode)->ino == (*from.inode)->ino)
    refuse(403, "source and destination are the same");
}

Task<void> protectLinkTarget(Call& call, Spot to) {
  // Clients see a link as the file that it leads to, and expect that to outlast the move.
  auto real = co_await call.tree.locate(pathOf(call.target.names), LastLink::FOLLOW);
  if (real.err() == Errno::IO) refuse(Errno::IO);
  if (!real.ok() || !real->inode || call.isPast(*real)) co_return;
  refuseSame(*real, to);
  co_await refuseInside(call, real->directory, *to.inode);
}

Task<void> checkDestination(Call& call, Spot from, Names names, Spot to) {
  refuseSame(from, to);
  if (to.inode && !mayOverwrite(call)) refuseTaken();
  co_await checkDavLocks(call, kj::mv(names), Change::NAME);
  co_await checkProgramLocks(call, to);
  if (to.inode && from.inode->isSymlink()) co_await protectLinkTarget(call, to);
  if (!mustBeCleared(from, to)) co_return;
  // What is cleared away may be the source itself, and too young to be kept.
  if (call.isPast(from)) refuse(409, "copy this to a free name, or use POST with ?restore");
  co_await refuseInside(call, from.directory, *to.inode);
  co_await refuseInside(call, to.directory, *from.inode);
}

Task<void> refuseLostFiles(Call& call, HeldInode from) {
  // Before the destination is cleared for a copy of them.
  LossCheck losses(call.tree.vfs());
  bool suspects = co_await must(losses.suspectsLoss());
  if (!suspects) co_return;
  std::optional<TreeIterator> below;
  if (from.isDirectory()) below.emplace(call.tree, from);
  for (auto inode = from;;) {
    auto integrity = co_await losses.known(*inode);
    if (integrity.ok() && *integrity != Integrity::WHOLE)
      refuse(
          409,
          "the source has files that cannot be read; nothing was replaced. Copy it to a free name");
    if (!below) co_return;
    auto next = co_await below->next();
    if (next.err() == Errno::IO) refuse(Errno::IO);
    if (!next.ok()) continue;  // the copy reports it
    if (!*next) co_return;
    inode = *(*next)->spot.inode;
  }
}

Task<Response> moveByCopy(Call& call, Spot from, Names names, Spot to) {
  if (to.inode && !mayOverwrite(call)) refuseTaken();
  co_await checkRoomForCopy(call, *from.inode, to);
  SettingsObserver failures(call.tree, call.target.names, names);
  MoveByCopy move(call.tree, from, to, failures);
  auto err = co_await move.copy();
  if (err == Errno::OK && mustBeCleared(from, to)) {
    auto partial = co_await removeAll(call, names, to);
    if (partial) co_return kj::mv(*partial);
    move.expectAnyTarget();
  }
  if (err == Errno::OK) err = co_await move.finish(mayOverwrite(call));
  if (err == Errno::EXIST) refuseTaken();
  co_await failures.restoreSettings();
  co_await unlockRemoved(call, call.target.names);
  co_await call.services.state.sync();
  auto response = failures.multistatus(err).value_or(Response(to.inode ? 204 : 201));
  failures.addWarning(response);
  co_return response;
}

}  // namespace

Task<Response> makeDirectory(Call& call) {
  kj::byte first;
  auto bodyBytes = co_await call.request.body->read(kj::arrayPtr(&first, 1));
  if (bodyBytes > 0) refuse(415, "send MKCOL without a body");
  auto& names = call.target.names;
  auto spot = co_await call.place(names, LastLink::KEEP);
  co_await checkConditions(call, names, spot);
  if (!spot.inode) co_await checkDavLocks(call, names, Change::NAME);
  auto made = co_await call.tree.makeDirectory(spot);
  if (made.err() == Errno::EXIST) refuse(405, "something has this name already");
  co_await must(call.tree.sync(must(kj::mv(made))));
  co_return redirect(201, urlOf(names, true));
}

Task<Response> removeName(Call& call) {
  auto spot = co_await call.existing(LastLink::KEEP);
  auto turn = co_await call.turn({subjectOf(spot)});
  spot = co_await call.again(spot);
  co_await checkRemoval(call, spot);
  spot.expecting = expectedOfTarget(call);
  auto partial = co_await removeAll(call, call.target.names, spot);
  if (partial) co_return kj::mv(*partial);
  co_await call.services.state.sync();
  co_return Response(204);
}

Task<Response> moveName(Call& call) {
  auto names = destinationOf(call);
  auto from = co_await call.existing(LastLink::KEEP);
  auto to = co_await call.place(names, LastLink::KEEP);
  auto turn = co_await call.turn({subjectOf(from), subjectOf(to)});
  from = co_await call.again(from);
  to = co_await call.again(to);
  co_await checkRemoval(call, from);
  co_await checkDestination(call, from, names, to);
  if (mayOverwrite(call)) from = co_await keepRightsOnSave(call, from, to);
  from.expecting = expectedOfTarget(call);
  to.expecting = expectedOfDestination(call);
  // The first try finds missing rights before anything is removed.
  auto err = co_await call.tree.move(from, to, mayOverwrite(call));
  bool inTheWay = err == Errno::NOT_EMPTY || err == Errno::IS_DIR || err == Errno::NOT_DIR;
  if (err == Errno::X_DEV || inTheWay) {
    bool copies = co_await must(
        moveNeedsCopy(call.tree.vfs(), *from.inode, from.directory->ino, to.directory->ino));
    if (copies) co_return co_await moveByCopy(call, from, names, to);
  }
  if (inTheWay && mustBeCleared(from, to)) {
    // There the move could still be refused after the destination is gone.
    bool crosses = co_await crossesQuota(call, from.directory->ino, to.directory->ino);
    if (crosses) refuse(409, "the destination exists under another quota; delete it first");
    auto partial = co_await removeAll(call, names, to);
    if (partial) co_return kj::mv(*partial);
    from.expecting = to.expecting = Expecting::ANYTHING;  // it is too late to refuse
    err = co_await call.tree.move(from, to, true);
  }
  if (err == Errno::EXIST) refuseTaken();
  if (err == Errno::X_DEV)
    refuse(409, "files with hard links cannot move into or out of a quota; copy, then delete them");
  must(err);
  co_await call.services.locks.removeWithin(call.inCluster(call.target.names));
  co_await call.services.state.sync();
  co_return Response(to.inode ? 204 : 201);
}

Task<Response> copyName(Call& call) {
  auto names = destinationOf(call);
  CopyOptions options;
  options.contents = goesDeep(call, true);
  options.attributes = true;
  options.ifTaken = mayOverwrite(call) ? IfTaken::OVERWRITE : IfTaken::REFUSE;
  auto from = co_await call.existing(LastLink::FOLLOW);
  if ((*from.inode)->ino == kRootInode) refuse(403, "the top cannot be copied into itself");
  if (!from.inode->isFile() && !from.inode->isDirectory()) refuse(Errno::INVAL);
  co_await must(call.tree.may(**from.inode, from.inode->isFile() ? kToRead : kToRead | kToSearch));
  auto to = co_await call.place(names, LastLink::KEEP);
  auto turn = co_await call.turn({subjectOf(to)});
  to = co_await call.again(to);
  co_await checkConditions(call, call.target.names, from);
  co_await checkDestination(call, from, names, to);
  if (options.contents || from.inode->isFile()) co_await checkRoomForCopy(call, *from.inode, to);
  Response response(to.inode ? 204 : 201);
  to.expecting = expectedOfDestination(call);
  if (mustBeCleared(from, to)) {
    if (options.contents || from.inode->isFile()) co_await refuseLostFiles(call, *from.inode);
    auto partial = co_await removeAll(call, names, to);
    if (partial) co_return kj::mv(*partial);
    to.inode.reset();
  }
  TreeFailures failures(call.target.names, names);
  auto err = co_await copyTree(call.tree, *from.inode, to, options, failures);
  if (err == Errno::EXIST) refuseTaken();
  co_return failures.multistatus(err).value_or(kj::mv(response));
}

}  // namespace dfs::gateway
