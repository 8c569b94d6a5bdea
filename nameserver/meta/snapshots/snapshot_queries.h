#pragma once
// Queries of snapshots, limited to what one client may see (F6). namespace.capnp describes the
// results.
//
// Thread: the loop's. Owner: a local variable. Like a Subtree, it must not be kept across a wait.
// Errors: NO_ENT means that there is no such snapshot, that the snapshot does not contain the
// directory, or that this client may not see the directory there.

#include "nameserver/meta/history/past_queries.h"
#include "nameserver/meta/history/past_rights.h"
#include "nameserver/meta/snapshots/snapshot_tree.h"

namespace dfs {

class SnapshotQueries {
 public:
  SnapshotQueries(Kv& kv, const std::optional<Restrictions>& restrictions);

  std::vector<meta::SnapshotRecord> visibleIn(InodeId directory);  // The newest comes first.
  uint64_t named(InodeId directory, Bytes name);
  // Returns the id of the snapshot of that name among visibleIn(), or 0 if there is none.

  Outcome<PastInode> lookup(uint64_t id, InodeId directory, Bytes name);
  // An empty name stands for the directory itself.
  Outcome<PastListing> readdir(uint64_t id, InodeId directory, uint64_t cookie,
                               uint32_t entriesMax);
  bool mayOpen(uint64_t id, InodeId directory, Bytes name, const Rights& user, InodeId root);
  // Applies the permission rule of past_rights.h. `name` has the same meaning as with `opener` in
  // namespace.capnp. Returns true if the snapshot does not have the name.

  // REQUIRES: lookup() has found the inode.
  std::vector<RowInfo> rows(uint64_t id, InodeId file, uint64_t first, uint64_t count);
  std::vector<meta::XattrRecord> xattrs(uint64_t id, InodeId ino);
  // Returns only the attributes that the client may see.

  bool mayRead(uint64_t id, InodeId ino);  // Always true for an unrestricted machine.
  uint32_t readableBytes(BlockId block);
  // Returns how much of the block a restricted machine may read through any snapshot (A15).

 private:
  meta::OldDataAccess accessOf(uint64_t id, const Rights& user, InodeId root);
  std::optional<Rights> fixedUser() const { return within_ ? within_->fixedUser() : std::nullopt; }
  Errno reach(uint64_t id, InodeId directory);
  // Fails with ACCESS if the fixed user cannot search the path to the directory.

  bool fixedUserMay(meta::SnapshotTree& tree, const meta::Inode& inode, uint32_t want);
  bool hides(InodeId directory, Bytes name) { return within_ && within_->hides(directory, name); }
  PastInode shown(meta::SnapshotTree& tree, const meta::Inode& inode);

  meta::Store store_;
  std::optional<Subtree> within_;
};

}  // namespace dfs
