#pragma once
// Finds where storage policies begin, and whether a move has to copy because of them (J5).
//
// Thread: the loop's. The Tree and the Vfs outlive the promise. Errors: those of vfs/policies.h.

#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/policies.h"

#include <map>

namespace dfs {

using OwnPolicies = std::map<InodeId, StoragePolicy>;
Task<Outcome<OwnPolicies>> ownPoliciesWithin(Tree& tree, InodeId directory);
// Returns the policies that are set on the directory, and on the directories below it that the user
// can reach.

Task<Outcome<bool>> policiesDiffer(Vfs& vfs, InodeId directory, InodeId other);

Task<Outcome<bool>> moveNeedsCopy(Vfs& vfs, HeldInode moved, InodeId from, InodeId to);
// Returns whether policies force a copy to move `moved` between these two directories. If not, an
// X_DEV from its rename has another cause.

}  // namespace dfs
