#pragma once
// Creates a file that appears complete, or replaces another atomically.
//
//   auto file = co_await beginFile(tree, spot);  ... file->write() ...
//   auto attr = co_await finishFile(tree, *file, spot, {});
//
// Thread: the loop's.
// Invariants:
//   1. The file has no name while it is written, so dropping it or a crash leaves nothing. To
//      replace a file it has a temporary name (parts.h) between two commands. Only a crash at that
//      point leaves that name behind, with the complete file.
//   2. Replacing is like writing in place. It needs the right to write the old file, whose owner,
//      group, mode, ACL and extended attributes are kept, except for set-id bits and capabilities.
//      It needs the right to write the directory too. Other hard links keep the old contents.

#include "fuse-client/paths/parts.h"

namespace dfs {

enum class IfTaken {
  REFUSE,     // Fails with EXIST.
  OVERWRITE,  // Replaces the file as invariant 2 describes.
  UPDATE,     // Like OVERWRITE, but the file's owner needs no write permission.
  FORCE,      // Acts as UPDATE where that is allowed, and otherwise as DISPLACE.
  DISPLACE    // Like rename(2), neither checks nor keeps the old file's attributes.
};

struct Finishing {
  IfTaken ifTaken = IfTaken::OVERWRITE;
  std::optional<Time> mtime = std::nullopt;
  std::string part = {};  // The file's name in the Spot's directory, if Tree::create() gave it one.
  bool durable = true;    // Syncs the name too before returning. The contents are always synced.
  std::optional<uint32_t> mode = std::nullopt;
  // Replaces the old file's mode and ACL, if the user could change these.
  std::string ownAttribute = {};  // An extended attribute that is not taken over from the old file.
};

Task<Errno> mayTake(Tree& tree, Spot spot, IfTaken ifTaken);
// Returns the error that finishFile() would give because of what has the name at present: EXIST,
// ACCESS, PERM or IS_DIR.

Task<Outcome<OpenFile>> beginFile(Tree& tree, Spot spot, uint32_t mode = 0666,
                                  IfTaken ifTaken = IfTaken::OVERWRITE);
// Creates the unnamed file. Fails early if naming it would fail in the end, with EXIST, ACCESS,
// PERM, IS_DIR or RO_FS.

Task<Outcome<Attr>> finishFile(Tree& tree, OpenFile& file, Spot spot, Finishing how);
// Syncs the file and gives it the name of `spot`, which is looked up again. Returns the file's
// attributes after that. Fails with CHANGED if the name does not have what `spot` expects; the file
// then cannot get a name any more.
// REQUIRES: all writes to the file have completed.

using MakeName = kj::Function<kj::Promise<Outcome<Attr>>(const std::string& name)>;
Task<Outcome<HeldInode>> makeInPlace(Tree& tree, Spot spot, MakeName make);
// Runs `make`, a link(), symlink() or mknod() in the directory of `spot`. The new entry replaces
// the inode that `spot` has. Fails with EXIST if the name was free and has been taken since.

Task<Outcome<HeldInode>> linkInPlace(Tree& tree, const Spot& spot, InodeId file);
// Like makeInPlace(), for a hard link to `file`.

Task<Outcome<HeldInode>> copySymlink(Tree& tree, const Spot& spot, const std::string& target,
                                     uint32_t owner);
// Like makeInPlace(), for a symbolic link. Where link_trust.h requires it, the link is given to
// `owner` before it gets its name.

}  // namespace dfs
