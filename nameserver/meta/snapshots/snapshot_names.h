#pragma once
// The names that one user can list below one directory of a snapshot (E2).
//
// Thread: the loop's. Owner: a local, not kept across a wait; its arguments outlive it.
// Any inode may be asked about, also one that the snapshot does not contain.

#include "nameserver/meta/snapshots/snapshot_queries.h"

namespace dfs::meta {

struct NamePlace {
  InodeId directory;  // 0: the top, which has no name
  uint64_t cookie = 0;
  auto operator<=>(const NamePlace&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct PlacedName {
  NamePlace place;
  std::string name;
};

struct PathTail {
  std::string tail;  // "a/b"
  InodeId above;     // the directory that it starts from; 0: the top
};

class SnapshotNames {
 public:
  SnapshotNames(Store& store, uint64_t id, InodeId top, const Rights& user,
                SnapshotQueries* restricted)
      : store_(store), tree_(store, id), id_(id), top_(top), user_(user), restricted_(restricted) {}
  // id 0: an empty tree. restricted: what the user's machine may see, unless that is everything.
  // REQUIRES: the snapshot contains `top`.

  SnapshotTree& tree() { return tree_; }
  bool mayList(InodeId directory);  // it and all above it, up to the top
  std::optional<Dirent> entry(NamePlace place);
  bool has(InodeId directory, const std::string& name, InodeId ino);

  // The names of an inode, in the order of their places.
  std::optional<PlacedName> firstName(InodeId ino);
  std::optional<PlacedName> nextName(InodeId ino, NamePlace from);  // there or later

  PathTail pathOf(InodeId directory);  // about kTargetBytesMax at most. REQUIRES: mayList()

 private:
  struct Listable {
    InodeId parent;
    std::string name;
  };

  std::optional<NamePlace> nextPlace(InodeId ino, NamePlace from);  // in any snapshot, or today
  std::optional<Listable> examine(const Inode& directory);  // REQUIRES: its parent was examined
  bool permitsListing(const Inode& directory);

  Store& store_;
  SnapshotTree tree_;
  const uint64_t id_;
  const InodeId top_;
  const Rights user_;
  SnapshotQueries* const restricted_;
  std::map<InodeId, std::optional<Listable>> directories_;
  std::map<InodeId, std::optional<PlacedName>> firstNames_;
};

}  // namespace dfs::meta
