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
// Fails with ACCESS if the user may not open or list the inode. The caller must check the mode as
// well.
// REQUIRES: the inode was looked up below `.snap`.

}  // namespace dfs
