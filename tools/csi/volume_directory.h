#pragma once
// The directory of the cluster that holds all volumes. README.md has its layout.
//
// Thread: the loop's. Owner: Controller; outlives its promises. Errors: as in status.h.

#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/snapshots.h"

namespace dfs::csi {

inline constexpr const char* kNewArea = ".new";
inline constexpr const char* kDeletedArea = ".deleted";
// The prefixes of snapshot names in DFS. The first marks the snapshots that Kubernetes has
// requested, and the second the temporary snapshots of clones.
inline constexpr std::string_view kSnapshotPrefix = "csi-";
inline constexpr std::string_view kClonePrefix = "csi.clone-";

class VolumeDirectory {
 public:
  VolumeDirectory(TreeHost& host, std::string path, uint64_t timeoutMs);
  // Begins to attach the Vfs. Each call waits up to `timeoutMs` for that to finish.
  kj::Promise<void> attached() { return attached_.addBranch(); }
  Tree& tree() { return tree_; }  // The tree acts as the user root.

  // `area` is kNewArea, kDeletedArea, or empty for the directory itself. The area is created if
  // necessary.
  Task<HeldInode> open(std::string area = "");
  Task<Spot> locate(std::string area, std::string name);
  Task<std::vector<std::string>> names(std::string area);  // The result is sorted.
  Task<void> move(Spot from, std::string area, std::string name);
  // Never replaces an existing entry.

  Task<void> sync(std::string area = "");

  Task<std::vector<SnapshotInfo>> snapshots(std::string_view prefix);
  // Returns the snapshots of volumes, including deleted volumes, whose names start with `prefix`.
  // In each result, `name` lacks the prefix, and `path` is the id of the volume.

 private:
  Tree tree_;
  const std::string path_;
  const uint64_t timeoutMs_;
  kj::ForkedPromise<void> attached_;
};

}  // namespace dfs::csi
