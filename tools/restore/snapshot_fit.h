#pragma once
// Checks whether a rollback stays within the quotas in and above its target.
//
// Thread: the loop's. The tree outlives the promise. It walks the snapshot once.

#include "fuse-client/paths/tree.h"

namespace dfs {

Task<Errno> checkSnapshotFits(Tree& tree, HeldInode from, HeldInode to);
// Fails with QUOTA if `to` would exceed a quota with the contents of `from` in place of its own.

}  // namespace dfs
