#pragma once
// Finds snapshots by the path of their directory, which may have been removed since (F5).
//
// Thread: the loop's. The tree outlives the promise. Errors: those of Tree::find() and Snapshots,
// but a path that does not exist is no error. Fails with RO_FS if the path leads through `.snap`.

#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/snapshots.h"

#include <map>

namespace dfs {

struct NearbySnapshots {
  // Both maps are keyed by snapshot id. Each `path` is "" or like "/a/b".
  std::map<uint64_t, SnapshotInfo> below;
  // The snapshots of the requested directory and its tree. Paths are relative to that directory.

  std::map<uint64_t, SnapshotInfo> removed;
  // The snapshots of removed directories on the way to it. Paths lead from there to the requested
  // directory.

  std::optional<SnapshotInfo> own(const std::string& name) const;
  // Returns the directory's own snapshot of that name, or else the newest one of a removed
  // directory that had the same path.
};

Task<Outcome<NearbySnapshots>> findSnapshots(Tree& tree, std::string path);

}  // namespace dfs
