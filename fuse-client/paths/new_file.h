#pragma once
// A file that appears whole, or takes the place of another in one step.
//
//   auto file = co_await beginFile(tree, spot);  ... file->write() ...
//   auto attr = co_await finishFile(tree, *file, spot, {});
//
// Thread: the loop's.
// Invariants:
//   1. It has no name while it is written: dropping it, or a crash, leaves nothing. To replace a
//      file it is a part (parts.h) between two commands; only a crash there leaves that, whole.
//   2. Replacing is like writing in place: it needs the right to write the old file, whose owner,
//      group, mode, access list and extended attributes stay, but for set-id bits and capabilities.
//      It needs the right to write the directory too. Other hard links keep the old contents.

#include "fuse-client/paths/parts.h"

namespace dfs {

enum class IfTaken {
  REFUSE,     // EXIST
  OVERWRITE,  // invariant 2
  UPDATE,     // the same, but its owner needs no right to write it
  FORCE,      // UPDATE where that is allowed, else DISPLACE
  DISPLACE    // as rename(2) does: nothing of the old file is asked or kept
};

struct Finishing {
  IfTaken ifTaken = IfTaken::OVERWRITE;
  std::optional<Time> mtime = std::nullopt;
  std::string part = {};  // its name in the spot's directory, if Tree::create() gave it one
  bool durable = true;    // the name is on disk too before the answer; the contents always are
  std::optional<uint32_t> mode = std::nullopt;
  // Instead of the old file's mode and access list, if the user could change these.
  std::string ownAttribute = {};  // an extended attribute that the old file does not pass on
};

Task<Errno> mayTake(Tree& tree, Spot spot, IfTaken ifTaken);
// What finishFile() would refuse because of what has the name now: EXIST, ACCESS, PERM, IS_DIR.

Task<Outcome<OpenFile>> beginFile(Tree& tree, Spot spot, uint32_t mode = 0666,
                                  IfTaken ifTaken = IfTaken::OVERWRITE);
// Refuses early what would be refused in the end: EXIST, ACCESS, PERM, IS_DIR, RO_FS.

Task<Outcome<Attr>> finishFile(Tree& tree, OpenFile& file, Spot spot, Finishing how);
// Syncs it and gives it the spot's name, which is looked up anew. Its attributes after that.
// CHANGED: the spot expects something else; the file cannot get a name any more.
// REQUIRES: its writes have been answered.

using MakeName = kj::Function<kj::Promise<Outcome<Attr>>(const std::string& name)>;
Task<Outcome<HeldInode>> makeInPlace(Tree& tree, Spot spot, MakeName make);
// For link(), symlink() or mknod() in the spot's directory: what that makes displaces what the spot
// has. EXIST: the spot was free and is not any more.

Task<Outcome<HeldInode>> linkInPlace(Tree& tree, const Spot& spot, InodeId file);  // likewise

Task<Outcome<HeldInode>> copySymlink(Tree& tree, const Spot& spot, const std::string& target,
                                     uint32_t owner);
// As makeInPlace(). Where link_trust.h requires it, the copy has `owner` before it has that name.

}  // namespace dfs
