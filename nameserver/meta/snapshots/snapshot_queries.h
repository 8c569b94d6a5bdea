#pragma once
// What one client may see of snapshots (F6). namespace.capnp says what the calls answer.
//
// Thread: the loop's. Owner: a local; as with Subtree, it must not be kept across a wait.
// NO_ENT: there is no such snapshot, or it does not contain the directory, or not for this client.

#include "nameserver/meta/history/past_queries.h"
#include "nameserver/meta/history/past_rights.h"
#include "nameserver/meta/snapshots/snapshot_tree.h"

namespace dfs {

class SnapshotQueries {
 public:
  SnapshotQueries(Kv& kv, const std::optional<Restrictions>& restrictions);

  std::vector<meta::SnapshotRecord> visibleIn(InodeId directory);  // newest first
  uint64_t named(InodeId directory, Bytes name);                   // of these; 0: none

  Outcome<PastInode> lookup(uint64_t id, InodeId directory, Bytes name);
  // An empty name: the directory itself.
  Outcome<PastListing> readdir(uint64_t id, InodeId directory, uint64_t cookie,
                               uint32_t entriesMax);
  bool mayOpen(uint64_t id, InodeId directory, Bytes name, const Rights& user, InodeId root);
  // By the rule of past_rights.h; `name` as for `opener` in namespace.capnp. True if it is not there.

  // REQUIRES: lookup() has found the inode.
  std::vector<RowInfo> rows(uint64_t id, InodeId file, uint64_t first, uint64_t count);
  std::vector<meta::XattrRecord> xattrs(uint64_t id, InodeId ino);  // those that it may see

  bool mayRead(uint64_t id, InodeId ino);  // true for an unrestricted machine
  uint32_t readableBytes(BlockId block);   // through any snapshot, for a restricted one (A15)

 private:
  meta::OldDataAccess accessOf(uint64_t id, const Rights& user, InodeId root);
  std::optional<Rights> fixedUser() const { return within_ ? within_->fixedUser() : std::nullopt; }
  Errno reach(uint64_t id, InodeId directory);  // ACCESS: the fixed user cannot search the way
  bool fixedUserMay(meta::SnapshotTree& tree, const meta::Inode& inode, uint32_t want);
  bool hides(InodeId directory, Bytes name) { return within_ && within_->hides(directory, name); }
  PastInode shown(meta::SnapshotTree& tree, const meta::Inode& inode);

  meta::Store store_;
  std::optional<Subtree> within_;
};

}  // namespace dfs
