#pragma once
// Finds snapshots by the path of their directory, which may have been removed since (F5).
//
// Thread: the loop's. The tree outlives the promise. Errors: as of Tree::find() and Snapshots;
// a path that does not exist is none. RO_FS: it leads through `.snap`.

#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/snapshots.h"

#include <map>

namespace dfs {

struct NearbySnapshots {
  // Both by id. Each `path` is "" or "/a/b".
  std::map<uint64_t, SnapshotInfo> below;    // of that directory and its tree; paths go from it
  std::map<uint64_t, SnapshotInfo> removed;  // of removed directories on the way; paths lead to it

  std::optional<SnapshotInfo> own(const std::string& name) const;
  // Of the directory itself; else the newest of a removed one that was in its place.
};

Task<Outcome<NearbySnapshots>> findSnapshots(Tree& tree, std::string path);

}  // namespace dfs
