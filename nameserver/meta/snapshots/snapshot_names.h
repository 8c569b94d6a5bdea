#pragma once
// The names that one user can list below one directory of a snapshot (E2).
//
// Thread: the loop's. Owner: a local variable, not kept across a wait. The constructor's arguments
// outlive it.
// Any inode may be asked about, even one that the snapshot does not contain.

#include "nameserver/meta/snapshots/snapshot_queries.h"

namespace dfs::meta {

struct NamePlace {
  InodeId directory;  // Zero stands for the top directory, which has no name.
  uint64_t cookie = 0;
  auto operator<=>(const NamePlace&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct PlacedName {
  NamePlace place;
  std::string name;
};

struct PathTail {
  std::string tail;  // "a/b"
  InodeId above;     // The directory at which `tail` starts. Zero stands for the top directory.
};

class SnapshotNames {
 public:
  SnapshotNames(Store& store, uint64_t id, InodeId top, const Rights& user,
                SnapshotQueries* restricted)
      : store_(store), tree_(store, id), id_(id), top_(top), user_(user), restricted_(restricted) {}
  // An `id` of 0 gives an empty tree. `restricted` says what the user's machine may see, and is
  // null if the machine may see everything.
  // REQUIRES: the snapshot contains `top`.

  SnapshotTree& tree() { return tree_; }
  bool mayList(InodeId directory);
  // Returns whether the user may list the directory and all its ancestors up to the top.

  std::optional<Dirent> entry(NamePlace place);
  bool has(InodeId directory, const std::string& name, InodeId ino);

  // These two iterate over the names of an inode, in the order of their places.
  std::optional<PlacedName> firstName(InodeId ino);
  std::optional<PlacedName> nextName(InodeId ino, NamePlace from);
  // Returns the first name at or after `from`.

  PathTail pathOf(InodeId directory);
  // The tail has at most about kTargetBytesMax bytes. REQUIRES: mayList(directory).

 private:
  struct Listable {
    InodeId parent;
    std::string name;
  };

  std::optional<NamePlace> nextPlace(InodeId ino, NamePlace from);
  // Considers the inode's names in all snapshots and its current names.

  std::optional<Listable> examine(const Inode& directory);
  // REQUIRES: the directory's parent has been examined.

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
