#include "fuse-client/vfs/old_xattrs.h"

#include <fcntl.h>

namespace dfs {

Task<Errno> mayReadOldXattrs(Vfs& vfs, InodeId ino, Caller caller) {
  auto attr = co_await vfs.getattr(ino);
  if (!attr.ok()) co_return attr.err();
  if (attr->kind != schema::Kind::FILE)
    co_return co_await vfs.past().userView().mayList(ino, caller);
  auto opened = co_await vfs.open(ino, O_RDONLY, caller);
  if (!opened.ok()) co_return opened.err();
  co_return co_await vfs.release(opened->handle);
}

}  // namespace dfs
