#pragma once
// What a new inode takes over from another, beside contents.
//
// Thread: the loop's. The tree outlives the promise.

#include "fuse-client/paths/tree.h"

namespace dfs {

inline constexpr uint32_t kGroupAndOthers = 077;
// Without these bits, no ACL admits anybody either.

Task<Errno> makePrivate(Tree& tree, Attr inode);
// Removes those bits. It must precede a change of owners or the removal of an ACL, after which they
// would apply to other users.

Task<Errno> copyUserAttributes(Tree& tree, Attr from, Attr to);
// The extended attributes user.*, if the user may read `from`.

Task<Errno> preserve(Tree& tree, Attr from, Attr to);
// As cp -p: owner and group where the user may give them, times, mode and access lists. If the group
// is another, the mode is narrowed instead (rights.h). No step admits a user who is admitted neither
// before nor afterwards, so a failure may leave `to` private.

Task<Errno> mirrorAttributes(Tree& tree, Attr from, Attr to);
// Makes the extended attributes equal, except for ACLs and those that the user may not change.

Task<Outcome<bool>> hasAttributesOf(Tree& tree, Attr from, Attr to);
// Whether `to` has all that this user's preserve() and mirrorAttributes() would give a copy of
// `from`, apart from times.

Task<Outcome<HeldInode>> madeWritable(Tree& tree, HeldInode directory);
// Gives its owner all rights, if that is the user and not root.

Task<Errno> succeed(Tree& tree, Attr old, InodeId ino, std::optional<uint32_t> mode,
                    std::string exceptAttribute = "");
// All that writing in place would have left of the old file: with root's rights, for it gives the
// new one away. mode: as in modeOfSuccessor(); with it there is no access list.
// REQUIRES: the user owns `old` or may write it.

}  // namespace dfs
