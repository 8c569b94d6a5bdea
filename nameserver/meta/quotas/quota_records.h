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
Usage inheritedLimit(Store& store, InodeId directory);  // the default of its parent
inline bool hasDefaultQuota(Store& store, InodeId parent) {
  return !defaultLimit(store, parent).isZero();
}

std::vector<InodeId> directoriesWithLimits(Store& store, InodeId after, size_t max);
// Those with own limits, a default or a mark, by inode number.
bool hasLimitWithin(Store& store, InodeId top);  // own limits or a default, at or below it

Errno setOwnLimit(Store& store, InodeId directory, Usage limit);  // NO_SPACE: kQuotasMax
Errno setDefaultLimit(Store& store, InodeId parent, Usage limit);
// NO_SPACE: kQuotasMax defaults. OVERFLOW: it had none, and has more than kQuotasMax entries.

void followParentDefault(Store& store, const Inode& directory);  // after it was created or moved
void eraseLimits(Store& store, InodeId removed);

}  // namespace dfs::meta
