#pragma once
// The tree in one snapshot, as stored: it checks no permissions.
//
// Thread: the loop's. Owner: a local; the store outlives it. Results are copies.
// REQUIRES: the snapshot contains() each inode that is asked about, as it does all that its
// directories name.

#include "nameserver/meta/operations.h"
#include "nameserver/meta/snapshots/preimages.h"

namespace dfs::meta {

class SnapshotTree {
 public:
  SnapshotTree(Store& store, uint64_t id) : store_(store), id_(id) {}

  bool contains(InodeId ino) { return id_ != 0 && newestContaining(store_, ino, id_) == id_; }
  std::optional<Inode> inode(InodeId ino);
  std::optional<Dirent> entry(InodeId directory, uint64_t cookie);
  std::optional<Dirent> lookup(InodeId directory, Bytes name);
  std::vector<IndexedRow> rows(const Inode& file, uint64_t first, uint64_t count, size_t max);
  // Without dead ones.
  TrimRecord trim(InodeId file);  // without cuts if it has no dead rows
  bool hasXattrs(InodeId ino);
  std::vector<XattrRecord> xattrs(InodeId ino);
  Acl accessAcl(InodeId ino);
  std::vector<Inode> pathUp(InodeId directory, InodeId top = {});
  // From there to `top`, or else to the snapshot's own directory; empty: it leads to neither.
  std::string nameOf(const Inode& directory);  // empty if the snapshot lacks its parent

 private:
  template <typename Visit> void each(RecordId from, uint64_t end, Visit visit);

  Store& store_;
  const uint64_t id_;
};

}  // namespace dfs::meta
