#pragma once
// Saves permissions before a command changes or removes them, so that this opens no old data to
// anybody (P7).
//
// Thread: the loop's. Functions of the store alone. Below format 8 they write nothing (N7).
// Invariants:
//   1. FORMER_PERMISSIONS live as long as their directory, PATH_PERMISSIONS as their snapshot.
//   2. LAST_PERMISSIONS are of an inode without a name, and live as long as it or a pre-image of it.

#include "nameserver/meta/history/past.h"
#include "nameserver/meta/history/saved_permissions.h"

namespace dfs::meta {

void savePermissionsAtChange(Context& c, const Permissions& before, const Inode& after);
// After a chmod, a chown or a change of the ACL, of any kind of inode.
void savePermissionsAtNameEnd(Context& c, InodeId directory, const Dirent& entry);
// Before that name is removed, moved or replaced.
void savePermissionsAtMove(Context& c, const Inode& directory, InodeId newParent);  // before it
void savePermissionsAtRemoval(Store& store, InodeId ino, InodeId directory);
// After it has lost its last name there.
void savePermissionsAtDrop(Store& store, const PastItem& item);  // before it leaves the history
void savePermissionsAtFree(Store& store, const Inode& inode);
// After its record is erased, and before its extended attributes are.
void savePermissionsAtSnapshot(Store& store, uint64_t id, InodeId directory);

}  // namespace dfs::meta
