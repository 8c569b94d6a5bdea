#pragma once
// The command that sets a storage policy, and the borders between policies (J4, J5).
//
// Thread: the loop's. Functions of the store alone.
// Acknowledged work (Q5) and the updates of a mirror (E3) may cross every border. The block scan
// reports the misplaced data that results (J6).

#include "nameserver/meta/operations.h"
#include "nameserver/meta/policy_records.h"

namespace dfs::meta {

Errno applySetPolicy(Context& c, schema::SetPolicy::Reader r);

bool changesPolicy(Store& store, InodeId moved, InodeId from, InodeId to);
// Returns whether `moved` has no policy of its own, and different policies apply in `from` and
// `to`.

bool isInMirror(Store& store, InodeId ino);

// These return OK or X_DEV.
Errno checkMovePolicy(Context& c, InodeId moved, InodeId from, InodeId to);
Errno checkLinkPolicy(Context& c, const Inode& inode, InodeId to);
Errno checkClonePolicy(Context& c, const Inode& to, const std::vector<IndexedRow>& rows);

}  // namespace dfs::meta
