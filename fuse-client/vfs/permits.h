#pragma once
// What a user may do with an inode, where no kernel stands between to ask.
//
// Thread: any; values only.

#include "common/posix/acl.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

bool permits(const Attr& attr, const Acl& acl, const Caller& caller, uint32_t want);
// Whether its mode and access list (empty: it has none) let the caller do all of `want`: 4 to read, 2 to write, 1 to search. Root
// may.

}  // namespace dfs
