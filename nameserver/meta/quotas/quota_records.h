#pragma once
// The stored limits of directories: their own, and the defaults of their subdirectories (Q10).
// PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone. Limits of zero mean that there are none.
// Invariant: each subdirectory of a directory with a default has a DEFAULTED mark, by which it is
// listed. A mark may outlast the default, and then has no effect. Users can make any number of
// marks, so nothing reads them all in one step.

#include "common/base/usage.h"
#include "nameserver/meta/store.h"

namespace dfs::meta {

Usage ownLimit(Store& store, InodeId directory);
Usage defaultLimit(Store& store, InodeId parent);
Usage inheritedLimit(Store& store, InodeId directory);  // Returns the default that the parent sets.
inline bool hasDefaultQuota(Store& store, InodeId parent) {
  return !defaultLimit(store, parent).isZero();
}

std::vector<InodeId> directoriesWithLimits(Store& store, InodeId after, size_t max);
// Returns the directories that have their own limits, a default or a mark, in order of inode
// number.

bool hasLimitWithin(Store& store, InodeId top);
// Returns whether `top` or a directory below it has its own limits or a default.

Errno setOwnLimit(Store& store, InodeId directory, Usage limit);
// Fails with NO_SPACE beyond kQuotasMax.

Errno setDefaultLimit(Store& store, InodeId parent, Usage limit);
// Fails with NO_SPACE if there are kQuotasMax defaults already, and with OVERFLOW if the directory
// had no default and has more than kQuotasMax entries.

void followParentDefault(Store& store, const Inode& directory);
// Call this after the directory was created or moved.

void eraseLimits(Store& store, InodeId removed);

}  // namespace dfs::meta
