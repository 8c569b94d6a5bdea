#include "tools/restore/restore_target.h"

#include "common/text/split.h"
#include "fuse-client/paths/copier.h"
#include "fuse-client/vfs/past.h"

#include <sys/stat.h>

namespace dfs {

Task<Errno> checkNotReplaced(Tree& tree, std::string path, std::string at, HeldInode today) {
  bool mayBeAnothers = today.isDirectory() && tree.caller().uid == 0 &&
                       (today->uid != 0 || (today->mode & (S_IWGRP | S_IWOTH)) != 0);
  if (at.empty() || !(today.isSymlink() || mayBeAnothers)) co_return Errno::OK;
  auto old = co_await tree.findAt(path, at, LastLink::KEEP);
  if (old.err() == Errno::IO || old.err() == kRedirected) co_return old.err();
  if (!old.ok() || !old->isDirectory()) co_return Errno::OK;  // it may lie above the snapshot
  bool replaced = today.isSymlink() || isAnotherUsersDirectory(tree, **old, *today);
  co_return replaced ? kRedirected : Errno::OK;
}

Task<Outcome<Spot>> locateBelow(Tree& tree, std::optional<HeldInode> parent, std::string path) {
  auto name = path.substr(path.rfind('/') + 1);
  if (!parent || !parent->isDirectory() || name == "..")
    co_return co_await tree.locate(path, LastLink::KEEP);
  if (name.empty() || name == ".") co_return Spot{*parent, "", parent};
  co_return co_await tree.spotIn(*parent, name);
}

Task<Outcome<Spot>> locateRollbackTarget(Tree& tree, std::string path, std::string snapshot,
                                         MissingParents missing) {
  std::string way;
  auto spot = co_await tree.locate(way, LastLink::KEEP);
  for (auto& name : split(path, '/')) {
    if (!spot.ok()) break;
    if (spot->inode) {
      auto err = co_await checkNotReplaced(tree, way, snapshot, *spot->inode);
      if (err != Errno::OK) co_return err;
    } else {
      if (missing == MissingParents::REFUSE) co_return Errno::NO_ENT;
      // Private, because the snapshot does not say whom it kept out.
      auto made = co_await tree.makeDirectory(*spot, 0700);
      if (!made.ok()) co_return made.err();
      spot->inode = *made;
    }
    way += "/" + name;
    spot = co_await locateBelow(tree, spot->inode, way);
  }
  co_return kj::mv(spot);
}

}  // namespace dfs
