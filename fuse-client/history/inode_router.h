#pragma once
// Routes lookups and attribute queries to the live tree, to history or to a stored `.snap`.
//
// Thread: the loop's. Owner: Client. Its calls work like the Vfs's calls of the same names,
// including the soft timeout.

#include "fuse-client/attr/attributes.h"
#include "fuse-client/attr/xattrs.h"
#include "fuse-client/history/past_tree.h"
#include "fuse-client/history/stored_snaps.h"
#include "fuse-client/ops/inode_refs.h"
#include "fuse-client/ops/lookups.h"
#include "fuse-client/vfs/soft_timeout.h"

namespace dfs {

kj::Promise<Outcome<Attr>> numbered(InodeId ino, kj::Promise<Outcome<Attr>> asked);
// Yields the attributes from `asked` under the inode number `ino`. This shows a stored `.snap`
// under the number of its placeholder.

class InodeRouter {
 public:
  InodeRouter(Attributes& attributes, Xattrs& xattrs, InodeRefs& refs, Lookups& lookups,
              PastTree& tree, StoredSnaps& snaps, SoftTimeout soft);
  KJ_DISALLOW_COPY(InodeRouter);

  kj::Promise<Outcome<Attr>> lookup(InodeId parent, std::string name, bool saved);
  void forget(InodeId ino, uint64_t lookups);
  kj::Promise<Outcome<std::string>> readlink(InodeId ino);
  kj::Promise<Outcome<Attr>> getattr(InodeId ino, int32_t tid = 0);
  kj::Promise<Outcome<kj::Array<kj::byte>>> getxattr(InodeId ino, std::string name);
  kj::Promise<Outcome<std::vector<std::string>>> listxattr(InodeId ino, const Caller& caller);

 private:
  Attributes& attributes_;
  Xattrs& xattrs_;
  InodeRefs& refs_;
  Lookups& lookups_;
  PastTree& tree_;
  StoredSnaps& snaps_;
  const SoftTimeout soft_;
};

}  // namespace dfs
