#pragma once
// Decides whether a file needs to be restored from a snapshot.
//
// Thread: the loop's. The tree outlives the promise.

#include "fuse-client/paths/tree.h"

namespace dfs {

Task<Outcome<bool>> matchesSnapshot(Tree& tree, HeldInode inSnapshot, HeldInode today);
// Returns true if `today` is unchanged, or equals the copy that this user would make. Size and
// mtime alone never decide that. Data is read only if all else is equal and the files do not share
// their blocks.
// REQUIRES: `inSnapshot` is not a directory.

}  // namespace dfs
