#pragma once
// Checks what a user may do with an inode, for callers that have no kernel to do so.
//
// Thread: any; values only.

#include "common/posix/acl.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

bool permits(const Attr& attr, const Acl& acl, const Caller& caller, uint32_t want);
// Returns whether the inode's mode and ACL (empty if it has none) let the caller do all of `want`:
// 4 to read, 2 to write, 1 to search. Root (Caller::isFullRoot()) may do everything.

}  // namespace dfs
