#pragma once
// Reads the tree of one snapshot as it is stored, without checking permissions.
//
// Thread: the loop's. Owner: a local; the store outlives it. Results are copies.
// REQUIRES: contains() is true for each inode that is asked about. That holds for every inode that
// the snapshot's directories name.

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
  // Omits dead entries, which a truncation has cut off.
  TrimRecord trim(InodeId file);  // The result has no cuts if the file has no dead entries.
  bool hasXattrs(InodeId ino);
  std::vector<XattrRecord> xattrs(InodeId ino);
  Acl accessAcl(InodeId ino);
  std::vector<Inode> pathUp(InodeId directory, InodeId top = {});
  // Returns the directories from `directory` up to `top`, or else up to the snapshot's own
  // directory. The result is empty if the path leads to neither.

  std::string nameOf(const Inode& directory);
  // Returns an empty name if the snapshot lacks the directory's parent.

 private:
  template <typename Visit> void each(RecordId from, uint64_t end, Visit visit);

  Store& store_;
  const uint64_t id_;
};

}  // namespace dfs::meta
