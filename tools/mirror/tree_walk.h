#pragma once
// Walks a tree of any depth.
//
// Thread: the loop's. The tree outlives the promise. It stops at the first error.

#include "fuse-client/paths/tree.h"

namespace dfs {

using EntryVisitor = kj::Function<kj::Promise<Errno>(const Spot& spot, const std::string& path)>;
Task<Errno> visitAllBelow(Tree& tree, HeldInode top, EntryVisitor visit);
// Visits many entries at once. `path` has the same form as in TreeIterator. The visitor may remove
// any entry but a directory.

}  // namespace dfs
