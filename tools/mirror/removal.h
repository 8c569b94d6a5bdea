#pragma once
// Removes trees of any depth as root, which removeTree() does not.
//
// Thread: the loop's. The tree outlives the promise. It stops at the first error.

#include "fuse-client/paths/tree.h"

namespace dfs {

Task<Errno> emptyDirectory(Tree& tree, HeldInode directory);
Task<Errno> removeWhole(Tree& tree, Spot spot);

}  // namespace dfs
