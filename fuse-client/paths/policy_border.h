#pragma once
// Where storage policies begin, and whether a move has to copy because of them (J5).
//
// Thread: the loop's. Tree and Vfs outlive the promise. Errors: those of vfs/policies.h.

#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/policies.h"

#include <map>

namespace dfs {

using OwnPolicies = std::map<InodeId, StoragePolicy>;
Task<Outcome<OwnPolicies>> ownPoliciesWithin(Tree& tree, InodeId directory);
// Of the directory and those below it that the user can reach.

Task<Outcome<bool>> policiesDiffer(Vfs& vfs, InodeId directory, InodeId other);

Task<Outcome<bool>> moveNeedsCopy(Vfs& vfs, HeldInode moved, InodeId from, InodeId to);
// Between these two directories. Otherwise an X_DEV of its rename has another cause.

}  // namespace dfs
