#pragma once
// Copies what a new inode takes over from another besides its contents: owners, mode, times, ACLs
// and extended attributes.
//
// Thread: the loop's. The tree outlives the promise.

#include "fuse-client/paths/tree.h"

namespace dfs {

inline constexpr uint32_t kGroupAndOthers = 077;
// If these mode bits are clear, an ACL admits nobody either.

Task<Errno> makePrivate(Tree& tree, Attr inode);
// Clears the bits of kGroupAndOthers. Call it before changing the owners or removing an ACL, after
// which these bits would apply to other users.

Task<Errno> copyUserAttributes(Tree& tree, Attr from, Attr to);
// Copies the extended attributes user.*, if the user may read `from`.

Task<Errno> preserve(Tree& tree, Attr from, Attr to);
// Like cp -p, copies the times, mode and ACLs, and the owner and group where the user may set them.
// If `to` ends up with another group, its mode is narrowed instead (rights.h). No step admits a
// user who is admitted neither before nor afterwards, so a failure may leave `to` private.

Task<Errno> mirrorAttributes(Tree& tree, Attr from, Attr to);
// Makes the extended attributes equal, except for ACLs and those that the user may not change.

Task<Outcome<bool>> hasAttributesOf(Tree& tree, Attr from, Attr to);
// Returns whether `to` has everything, apart from times, that this user's preserve() and
// mirrorAttributes() would give a copy of `from`.

Task<Outcome<HeldInode>> madeWritable(Tree& tree, HeldInode directory);
// Gives the directory's owner all rights on it, if the tree's user is that owner and is not root.

Task<Errno> succeed(Tree& tree, Attr old, InodeId ino, std::optional<uint32_t> mode,
                    std::string exceptAttribute = "");
// Gives the new file `ino` all attributes of `old` that a write in place would have kept. It acts
// with root's rights, because it changes the new file's owner. `mode` is the `wanted` of
// modeOfSuccessor(); if it is given, the new file gets no ACL.
// REQUIRES: the user owns `old` or may write it.

}  // namespace dfs
