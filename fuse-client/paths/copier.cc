#include "fuse-client/paths/copier.h"

#include "common/posix/xattr.h"
#include "fuse-client/paths/likeness.h"
#include "fuse-client/paths/rights.h"
#include "fuse-client/paths/snapshot_use.h"
#include "fuse-client/vfs/past.h"

#include <fcntl.h>
#include <sys/stat.h>

namespace dfs {
namespace {

struct AccessThenAndNow {
  DirectoryAccess then, now;
};

Task<Outcome<AccessThenAndNow>> accessThenAndNow(Tree& tree, Attr old, Attr today) {
  auto then = co_await tree.accessList(old);
  if (!then.ok()) co_return then.err();
  auto now = co_await tree.accessList(today);
  if (!now.ok()) co_return now.err();
  co_return AccessThenAndNow{{{old.mode, old.uid, old.gid}, kj::mv(*then)},
                             {{today.mode, today.uid, today.gid}, kj::mv(*now)}};
}

}  // namespace

bool isUnchangedSince(Vfs& vfs, const Attr& inSnapshot, const Attr& today) {
  return vfs.past().origin(inSnapshot.ino) == today.ino && inSnapshot.ctime == today.ctime &&
         inSnapshot.mtime == today.mtime && inSnapshot.size == today.size;
}

bool isAnotherUsersDirectory(const Tree& tree, const Attr& old, const Attr& today) {
  // One of root's counts if it has writers that the old one did not have.
  uint32_t writers = today.gid == 0 ? S_IWOTH : S_IWOTH | S_IWGRP;
  bool isOfUsers = today.uid != 0 || (today.mode & ~old.mode & writers) != 0;
  return tree.caller().uid == 0 && isOfUsers && today.uid != old.uid &&
         tree.vfs().past().origin(old.ino) != today.ino;
}

bool Copier::Linkable::keepsRightsOf(const Attr& old) const {
  if (old.ino == replaced || old.kind != schema::Kind::FILE) return true;
  return old.uid == copy.uid && old.gid == copy.gid && old.mode == copy.mode && !old.xattrs &&
         !copy.xattrs;
}

InodeId Copier::identity(const Attr& from) {
  return options_.restores ? vfs_.past().origin(from.ino) : from.ino;
}

IfTaken Copier::ifTaken(const Attr& from, const Spot& to) const {
  if (!options_.restores || options_.ifTaken != IfTaken::OVERWRITE || !to.inode)
    return options_.ifTaken;
  auto& old = **to.inode;
  // Another user who has put a file of his own under this name must not get these contents.
  bool isAnothers = old.uid != from.uid && old.btime != from.btime;
  return isAnothers ? IfTaken::DISPLACE : IfTaken::UPDATE;
}

Task<Errno> checkExposure(Tree& tree, Attr old, Attr today) {
  auto access = co_await accessThenAndNow(tree, old, today);
  if (!access.ok()) co_return access.err();
  bool isAnothers = today.uid != old.uid && today.uid != tree.caller().uid;
  if (isAnothers && !admitsUser(access->then, today.uid)) co_return Errno::PERM;
  co_return admitsMore(access->now, access->then) ? Errno::PERM : Errno::OK;
}

Task<Outcome<AddedAccess>> accessAddedBy(Tree& tree, Attr old, Attr today) {
  auto access = co_await accessThenAndNow(tree, old, today);
  if (!access.ok()) co_return access.err();
  bool setsOwner = tree.caller().uid == 0 && old.uid != 0 && old.uid != today.uid;
  if (setsOwner && !admitsUser(access->now, old.uid)) co_return AddedAccess{kGroupAndOthers, true};
  co_return AddedAccess{bitsBeyond(access->then, access->now)};
}

Task<Errno> Copier::any(HeldInode from, Spot to, std::string path) {
  if (to.inode && vfs_.past().isPlaceholder((*to.inode)->ino)) to.inode.reset();
  bool same = to.inode && options_.restores && identity(*from) == (*to.inode)->ino;
  bool unchanged = same && (!options_.ofSnapshot || isUnchangedSince(vfs_, *from, **to.inode));
  // Also if it is unchanged: equal metadata would hide the loss.
  bool replaces = to.inode && !unchanged && options_.ifTaken != IfTaken::REFUSE;
  auto verdict = co_await losses_.mayCopy(*from, replaces);
  if (!verdict.ok()) co_return verdict.err();
  descent_.skip(path, verdict->refusal);
  if (verdict->refusal != Errno::OK) co_return Errno::OK;
  if (to.inode) {
    if (unchanged && !from.isDirectory()) co_return Errno::OK;
    if (from->ino == (*to.inode)->ino) co_return Errno::INVAL;
    bool merges = from.isDirectory() && to.inode->isDirectory();
    if (!merges && options_.ifTaken == IfTaken::REFUSE) co_return Errno::EXIST;
    if (!merges && from.isDirectory()) co_return Errno::NOT_DIR;
    if (merges && options_.restores && !same) {
      auto err = co_await checkExposure(tree_, *from, **to.inode);
      if (err != Errno::OK) co_return err;
    }
    if (merges && options_.restores && isAnotherUsersDirectory(tree_, *from, **to.inode))
      co_return kRedirected;
  }
  observer_.begins(path, *from);
  auto work = from.isDirectory() ? directory(from, to, path) : fileOrLink(from, to);
  auto err = co_await kj::mv(work);
  if (err == Errno::OK && !(from.isDirectory() && to.inode)) observer_.done(path);
  co_return err;
}

Task<Errno> Copier::into(HeldInode target, TreeEntry entry, std::string path) {
  if (isPartName(entry.name)) co_return Errno::OK;
  auto spot = co_await tree_.spotIn(target, entry.name);
  if (!spot.ok()) co_return spot.err();
  co_return co_await any(entry.inode, *spot, path);
}

Task<Outcome<uint32_t>> Copier::permissions(Attr from, Attr parent) {
  // Until settle(), an inherited ACL must admit nobody. Where there is none, the directories of an
  // interrupted copy stay accessible.
  uint32_t ownerOnly = from.mode & S_IRWXU;
  if (options_.preserve && from.kind != schema::Kind::DIRECTORY) co_return ownerOnly;
  if (options_.preserve && parent.xattrs) {
    auto inherited = co_await vfs_.getxattr(parent.ino, std::string(kDefaultAclName));
    if (inherited.err() != Errno::NO_DATA) co_return ownerOnly;
  }
  auto acl = co_await tree_.accessList(from);
  if (!acl.ok()) co_return acl.err();
  auto group = (parent.mode & S_ISGID) != 0 ? parent.gid : tree_.caller().gid;
  co_return permissionsOfCopy({from.mode, from.uid, from.gid}, *acl, group);
}

void Copier::noteOwner(const Attr& from, const Attr& made) {
  bool isRestored = options_.preserve && tree_.isPast(from);
  if (isRestored && made.uid != from.uid && !tree_.caller().has(Capability::CHOWN))
    observer_.ownerNotRestored(from.uid);
}

Task<Errno> Copier::settle(Attr from, Attr made) {
  // Until now its maker had the rights that it takes to fill it.
  if (options_.attributes || options_.preserve) {
    auto err = co_await copyUserAttributes(tree_, from, made);
    if (err != Errno::OK) co_return err;
  }
  if (options_.preserve) co_return co_await preserve(tree_, from, made);
  SetAttr set;
  set.mode = true;
  set.to.mode = made.mode & (from.mode | ~uint32_t(S_IRWXU));
  if (set.to.mode == made.mode) co_return Errno::OK;
  auto done = co_await vfs_.setattr(made.ino, set, nullptr, tree_.caller());
  co_return done.err();
}

Task<Outcome<HeldInode>> Copier::emptyDirectory(Attr from, Spot to) {
  auto mode = co_await permissions(from, *to.directory);
  if (!mode.ok()) co_return mode.err();
  auto made = co_await tree_.makeDirectory(to, *mode | S_IRWXU | (from.mode & S_ISVTX));
  if (!made.ok() || !options_.preserve) co_return kj::mv(made);
  if ((*made)->xattrs) {  // the parent may have got a default ACL since it was looked up
    auto err = co_await makePrivate(tree_, **made);
    if (err != Errno::OK) co_return err;
  }
  noteOwner(from, **made);
  if (tree_.isPast(from))
    co_await overrides_.restore(to.directory->ino, (*made)->ino, vfs_.past().origin(from.ino),
                                from.btime);
  co_return kj::mv(made);
}

Task<Errno> Copier::directory(HeldInode from, Spot to, std::string path) {
  auto err = co_await tree_.may(*from, kToRead | kToSearch);
  if (err != Errno::OK) co_return err;
  bool isNew = !to.inode;
  if (isNew) {
    auto made = co_await emptyDirectory(*from, to);
    if (!made.ok()) co_return made.err();
    to.inode = *made;
  }
  if (options_.restores && identity(*from) != (*to.inode)->ino) {
    Successor successor{path, (*to.inode)->ino, identity(*from), from->btime};
    observer_.replacesDirectory(successor);
    co_await observer_.beforeFilling(successor);
  }
  auto visit = [this, &to](const TreeEntry& entry, const std::string& inner) {
    return into(*to.inode, entry, inner);
  };
  if (options_.contents) err = co_await descent_.through(from, path, visit);
  if (err != Errno::OK || !isNew) co_return err;
  co_return co_await settle(*from, **to.inode);
}

Task<Errno> Copier::contents(VersionReader& from, OpenFile& to) {
  for (uint64_t at = 0; at < from.size();) {
    auto bytes = co_await from.copyTo(to, at);
    if (!bytes.ok()) co_return bytes.err();
    at += *bytes;
    observer_.copied(*bytes);
  }
  co_return Errno::OK;
}

Task<Errno> Copier::fileOrLink(HeldInode from, Spot to) {
  if (!from.isFile()) {
    auto made = co_await special(from, to);
    co_return made.err();
  }
  // Of a deleted file nobody knows how many names it had.
  bool mayBeLinked = options_.restores || (options_.preserve && from->nlink > 1);
  Links single;
  auto& links = mayBeLinked && (options_.restores || !to.inode) ? links_[identity(*from)] : single;
  auto turn = co_await links.turn.alone();
  bool isFirst = true;  // on its side of the borders of quotas and policies
  for (auto& one : links.copies) {
    if (to.inode && !one.keepsRightsOf(**to.inode)) {
      isFirst = false;
      continue;
    }
    auto err = co_await mayTake(tree_, to, ifTaken(*from, to));
    if (err != Errno::OK) co_return err;
    auto linked = co_await linkInPlace(tree_, to, one.copy.ino);
    if (linked.ok()) observer_.copied(from->size);
    if (linked.err() != Errno::X_DEV) co_return linked.err();
  }
  auto made = co_await file(from, to);
  for (uint32_t tries = 1; made.err() == kFileChanged && tries < kVersionTries; ++tries) {
    auto newer = co_await tree_.refreshed(from);
    if (!newer.ok()) co_return newer.err();
    made = co_await file(*newer, to);
  }
  if (made.ok() && isFirst)
    links.copies.push_back({*made, to.inode ? (*to.inode)->ino : InodeId()});
  co_return made.err();
}

Task<Outcome<Attr>> Copier::file(HeldInode from, Spot to) {
  auto source = co_await tree_.open(from, O_RDONLY);
  if (!source.ok()) co_return source.err();
  auto mode = co_await permissions(*from, *to.directory);
  if (!mode.ok()) co_return mode.err();
  auto target = co_await beginFile(tree_, to, *mode | S_IWUSR, ifTaken(*from, to));
  if (!target.ok()) co_return target.err();
  VersionReader reader(vfs_, kj::mv(*source));
  auto err = co_await contents(reader, *target);
  if (err == Errno::OK) err = co_await settle(*from, *target->inode());
  if (err != Errno::OK) co_return err;
  Finishing how{.ifTaken = ifTaken(*from, to), .durable = false};
  bool likeSource = options_.preserve && !options_.restores;  // what is restored has today's rights
  auto uid = tree_.caller().uid;
  bool mayChangeRights = to.inode && (uid == 0 || uid == (*to.inode)->uid);
  if (likeSource && mayChangeRights && how.ifTaken != IfTaken::REFUSE)
    how.ifTaken = IfTaken::DISPLACE;
  auto made = co_await finishFile(tree_, *target, to, how);
  if (made.ok()) noteOwner(*from, *made);
  co_return kj::mv(made);
}

Task<Outcome<Attr>> Copier::nonDirectory(HeldInode from, Spot to) {
  return from.isFile() ? file(kj::mv(from), kj::mv(to)) : special(kj::mv(from), kj::mv(to));
}

Task<Outcome<Attr>> Copier::special(HeldInode from, Spot to) {
  Outcome<std::string> target = std::string();
  if (from.isSymlink()) target = co_await vfs_.readlink(from->ino);
  if (!target.ok()) co_return target.err();
  auto mode = co_await permissions(*from, *to.directory);
  if (!mode.ok()) co_return mode.err();
  auto make = [this, &from, &to, &mode](const std::string& name) {
    return vfs_.mknod(to.directory->ino, name, from->kind, *mode, from->rdev, tree_.caller());
  };
  auto making = from.isSymlink() ? copySymlink(tree_, to, *target, from->uid)
                                 : makeInPlace(tree_, to, kj::mv(make));
  auto made = co_await kj::mv(making);
  auto err = made.err();
  if (err == Errno::OK && options_.preserve) err = co_await preserve(tree_, *from, **made);
  if (err != Errno::OK) co_return err;
  noteOwner(*from, **made);
  co_return **made;
}

Task<Errno> copyTree(Tree& tree, HeldInode from, Spot to, CopyOptions options,
                     TreeObserver& observer) {
  Descent descent(tree, observer);
  Copier copier(tree, options, descent, observer);
  SnapshotUse use(tree);
  auto err = co_await use.begin(from);
  if (err == Errno::OK && from.isDirectory() && options.contents) {
    auto inside = co_await tree.isInside(to.directory, from);
    err = inside.ok() && *inside ? Errno::INVAL : inside.err();
  }
  if (err == Errno::OK) err = co_await copier.any(from, to, "");
  if (err == Errno::OK) err = co_await tree.sync(to.directory);
  descent.note("", err);
  co_await use.end();
  co_return descent.firstError();
}

}  // namespace dfs
