#pragma once
// The stored limits of directories: their own, and the defaults of their subdirectories (Q10).
// PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone. Limits of zero mean that there are none.
// Invariant: a directory has a QUOTA record exactly if it has limits of its own, or its parent has a
// default. In the second case the record holds zeros, so a walk reads one record on each level.

#include "common/base/usage.h"
#include "nameserver/meta/store.h"

namespace dfs::meta {

bool hasQuotaRecord(Store& store, InodeId directory);
Usage ownLimit(Store& store, InodeId directory);
Usage defaultLimit(Store& store, InodeId parent);
inline bool hasDefaultQuota(Store& store, InodeId parent) {
  return !defaultLimit(store, parent).isZero();
}

std::vector<InodeId> directoriesWithLimits(Store& store, InodeId after, size_t max);
// Those with a QUOTA record or a default, by inode number.
std::vector<InodeId> defaultedIn(Store& store, InodeId parent);  // to which its default applies

Errno setOwnLimit(Store& store, const Inode& directory, Usage limit);  // NO_SPACE: kQuotasMax
Errno setDefaultLimit(Store& store, InodeId parent, Usage limit);
// NO_SPACE: kQuotasMax defaults. OVERFLOW: it had none, and has more than kQuotasMax entries.

void followParentDefault(Store& store, const Inode& directory);  // after it was created or moved
void eraseLimits(Store& store, InodeId removed);

}  // namespace dfs::meta
