#pragma once
// The values of an old file's `user.*` attributes are as private as its contents (P5).
//
// Thread: the loop's. The Vfs outlives the promise.

#include "common/cluster/moment.h"
#include "fuse-client/vfs/past.h"

#include <fcntl.h>

namespace dfs {

constexpr bool isOldInode(InodeId ino) {
  return leapOf(ino.value, kInodeBits) > kLeapsMax;
}

inline Task<Errno> mayReadOldXattrs(Vfs& vfs, InodeId ino, Caller caller) {
  // ACCESS: the user may not open or list it. The mode must be checked as well.
  // REQUIRES: it was looked up below `.snap`.
  auto attr = co_await vfs.getattr(ino);
  if (!attr.ok()) co_return attr.err();
  if (attr->kind != schema::Kind::FILE)
    co_return co_await vfs.past().userView().mayList(ino, caller);
  auto opened = co_await vfs.open(ino, O_RDONLY, caller);
  if (!opened.ok()) co_return opened.err();
  co_return co_await vfs.release(opened->handle);
}

}  // namespace dfs
