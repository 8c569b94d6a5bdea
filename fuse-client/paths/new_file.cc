#include "fuse-client/paths/new_file.h"

#include "fuse-client/paths/likeness.h"
#include "fuse-client/paths/link_trust.h"
#include "fuse-client/vfs/past.h"

#include <sys/stat.h>

namespace dfs {
namespace {

constexpr uint32_t kNamingTries = 8;

bool mayChmod(const Caller& caller, const Attr& file) {
  return caller.uid == 0 || caller.uid == file.uid;
}

Task<Outcome<bool>> inheritsRights(Tree& tree, Spot spot, IfTaken ifTaken) {
  // Whether the new file gets those of an old one. Errors: as mayTake().
  if (!spot.inode) co_return false;
  auto& old = *spot.inode;
  if (ifTaken == IfTaken::REFUSE) co_return Errno::EXIST;
  if (old.isDirectory()) co_return Errno::IS_DIR;
  auto uid = tree.caller().uid;
  bool sticky = (spot.directory->mode & S_ISVTX) != 0;
  if (sticky && uid != 0 && uid != old->uid && uid != spot.directory->uid) co_return Errno::PERM;
  if (ifTaken == IfTaken::DISPLACE || !old.isFile()) co_return false;
  if (ifTaken != IfTaken::OVERWRITE && mayChmod(tree.caller(), *old)) co_return true;
  auto err = co_await tree.may(*old, kToWrite);
  if (err == Errno::ACCESS && ifTaken == IfTaken::FORCE) co_return false;
  if (err != Errno::OK) co_return err;
  co_return true;
}

Task<void> unlinkPart(Tree tree, Part part, Errno making) {
  auto err = co_await tree.vfs().unlink(part.spot.directory->ino, part.spot.name, tree.caller());
  bool wasRefused = making != Errno::OK && making != Errno::IO;
  if (wasRefused || err == Errno::OK || err == Errno::NO_ENT) endPart(tree, part);
}

Task<Outcome<HeldInode>> renamePart(Tree tree, Part part, Spot spot,
                                    kj::Promise<Outcome<Attr>> making,
                                    std::optional<uint32_t> owner) {
  auto made = co_await hold(tree.host(), kj::mv(making));
  auto err = made.err();
  if (err == Errno::OK && owner) {
    SetAttr set{.uid = true, .to = {.uid = *owner}};
    auto given = co_await tree.vfs().setattr((*made)->ino, set, nullptr, tree.caller());
    if (given.err() != Errno::PERM) err = given.err();  // PERM: root is squashed
  }
  if (err == Errno::OK) err = co_await tree.move(part.spot, spot, spot.inode.has_value());
  if (err != Errno::OK) {
    tree.host().inBackground(unlinkPart(tree, kj::mv(part), made.err()));
    co_return err;
  }
  endPart(tree, part);
  co_return kj::mv(made);
}

Task<Outcome<HeldInode>> makeThroughPart(Tree& tree, Spot spot, MakeName make,
                                         std::optional<uint32_t> owner = std::nullopt) {
  auto part = co_await beginPart(tree, spot);
  auto renaming = renamePart(tree, part, spot, make(part.spot.name), owner);
  co_return co_await tree.host().toTheEnd<Outcome<HeldInode>>(kj::mv(renaming));
}

Task<Errno> giveName(Tree& tree, HeldInode file, Spot spot, Finishing how) {
  // EXIST also if the name was free and is not any more.
  auto inherits = co_await inheritsRights(tree, spot, how.ifTaken);
  if (!inherits.ok()) co_return inherits.err();
  if (*inherits) {
    if (!mayChmod(tree.caller(), **spot.inode)) how.mode.reset();
    auto err = co_await succeed(tree, **spot.inode, file->ino, how.mode, how.ownAttribute);
    if (err != Errno::OK) co_return err;
  }
  if (!how.part.empty()) {
    Spot part{spot.directory, how.part, file};
    co_return co_await tree.move(part, spot, spot.inode.has_value());
  }
  auto link = [&tree, &file, &spot](const std::string& name) {
    return tree.vfs()
        .link(file->ino, spot.directory->ino, name, tree.caller())
        .attach(kj::cp(file));
  };
  auto linked = co_await makeInPlace(tree, spot, kj::mv(link));
  co_return linked.err();
}

}  // namespace

Task<Outcome<HeldInode>> makeInPlace(Tree& tree, Spot spot, MakeName make) {
  if (!spot.inode) co_return co_await hold(tree.host(), make(spot.name));
  co_return co_await makeThroughPart(tree, kj::mv(spot), kj::mv(make));
}

Task<Outcome<HeldInode>> linkInPlace(Tree& tree, const Spot& spot, InodeId file) {
  auto link = [&tree, file, directory = spot.directory->ino](const std::string& name) {
    return tree.vfs().link(file, directory, name, tree.caller());
  };
  return makeInPlace(tree, spot, kj::mv(link));
}

Task<Outcome<HeldInode>> copySymlink(Tree& tree, const Spot& spot, const std::string& target,
                                     uint32_t owner) {
  auto make = [&tree, target, directory = spot.directory->ino](const std::string& name) {
    return tree.vfs().symlink(directory, name, target, tree.caller());
  };
  if (!linkCopyKeepsOwner(tree.caller().uid, owner, target))
    return makeInPlace(tree, spot, kj::mv(make));
  return makeThroughPart(tree, spot, kj::mv(make), owner);
}

Task<Errno> mayTake(Tree& tree, Spot spot, IfTaken ifTaken) {
  auto inherits = co_await inheritsRights(tree, spot, ifTaken);
  co_return inherits.err();
}

Task<Outcome<OpenFile>> beginFile(Tree& tree, Spot spot, uint32_t mode, IfTaken ifTaken) {
  auto err = co_await mayTake(tree, spot, ifTaken);
  if (err != Errno::OK) co_return err;
  co_return co_await tree.create(spot.directory, "", mode);
}

Task<Outcome<Attr>> finishFile(Tree& tree, OpenFile& file, Spot spot, Finishing how) {
  auto ino = file.inode()->ino;
  auto err = co_await file.sync();
  if (err != Errno::OK) co_return err;
  if (how.mtime) {
    SetAttr set;
    set.mtime = true;
    set.to.mtime = *how.mtime;
    auto dated = co_await tree.vfs().setattr(ino, set, nullptr, tree.caller());
    if (!dated.ok()) co_return dated.err();
  }
  for (uint32_t tries = 0; tries < kNamingTries; ++tries) {
    auto now = co_await tree.spotIn(spot.directory, spot.name);
    if (!now.ok()) co_return now.err();
    if (now->inode && tree.vfs().past().isPlaceholder((*now->inode)->ino)) now->inode.reset();
    now->expecting = spot.expecting;
    // A name that has become free may be taken, unless a version was expected.
    bool mustMatch = now->inode || spot.expecting == Expecting::SAME_VERSION;
    if (mustMatch && now->expected() != spot.expected()) co_return Errno::CHANGED;
    err = co_await giveName(tree, file.inode(), *now, how);
    if (err != Errno::EXIST || how.ifTaken == IfTaken::REFUSE) break;
  }
  // An fsync of the file saves names too, and not everybody's files as one of the root would (Y5).
  if (err == Errno::OK && how.durable) err = co_await file.sync();
  if (err != Errno::OK) co_return err;
  co_return co_await tree.vfs().getattr(ino);
}

}  // namespace dfs
