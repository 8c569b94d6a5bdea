#pragma once
// Saves permissions before a command changes or removes them, so that the command gives nobody
// access to old data (P7).
//
// Thread: the loop's. Functions of the store alone. Below format 8 they write nothing (N7).
// Invariants:
//   1. FORMER_PERMISSIONS live as long as their directory, PATH_PERMISSIONS as their snapshot.
//   2. LAST_PERMISSIONS belong to an inode without a name, and live as long as that inode or a
//      pre-image of it.

#include "nameserver/meta/history/past.h"
#include "nameserver/meta/history/saved_permissions.h"

namespace dfs::meta {

void savePermissionsAtChange(Context& c, const Permissions& before, const Inode& after);
// Call this after a chmod, a chown or a change of the ACL, for any kind of inode.
void savePermissionsAtNameEnd(Context& c, InodeId directory, const Dirent& entry);
// Call this before that name is removed, moved or replaced.
void savePermissionsAtMove(Context& c, const Inode& directory, InodeId newParent);
// Call this before the directory is moved.

void savePermissionsAtRemoval(Store& store, InodeId ino, InodeId directory);
// Call this after the inode has lost its last name, which was in `directory`.
void savePermissionsAtDrop(Store& store, const PastItem& item);
// Call this before the entry leaves the history.

void savePermissionsAtFree(Store& store, const Inode& inode);
// Call this after the inode's record is erased, and before its extended attributes are.
void savePermissionsAtSnapshot(Store& store, uint64_t id, InodeId directory);

}  // namespace dfs::meta
