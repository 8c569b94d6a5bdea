#pragma once
// The values of an old file's `user.*` attributes are as private as its contents (P5).
//
// Thread: the loop's. The Vfs outlives the promise.

#include "common/cluster/moment.h"
#include "fuse-client/vfs/past.h"

namespace dfs {

constexpr bool isOldInode(InodeId ino) {
  return leapOf(ino.value, kInodeBits) > kLeapsMax;
}

Task<Errno> mayReadOldXattrs(Vfs& vfs, InodeId ino, Caller caller);
// ACCESS: the user may not open or list it. The mode must be checked as well.
// REQUIRES: it was looked up below `.snap`.

}  // namespace dfs
