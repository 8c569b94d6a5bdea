#pragma once
// Volumes: directories whose size is their quota. README.md says what a crash leaves at each step.
//
// Thread: the loop's. Owner: Controller, which keeps conflicting calls apart. Errors: as in status.h.
// Invariants:
//   1. A volume gets its name only when its contents and its quota are durable.
//      It has its storage policy before any contents.
//   2. A directory that the driver has not created is no volume, and is left alone.

#include "tools/csi/sweeper.h"
#include "tools/csi/volume_policy.h"

namespace dfs::csi {

struct Volume {
  HeldInode root;
  Usage limit;
  std::string source;  // as in VolumeSpec
};

struct VolumeSpec {
  std::string id;
  Usage limit;
  uint32_t mode = 0777, uid = 0, gid = 0;  // of the root; a copy has those of its source
  std::string source;  // stored, to recognize a repeat: "nothing", "snapshot ID" or "volume ID"
  std::optional<SnapshotInfo> fromSnapshot;
  std::optional<HeldInode> fromVolume;
  PolicyRequest policy;
};

class Volumes {
 public:
  Volumes(VolumeDirectory& directory, Sweeper& sweeper)
      : directory_(directory), tree_(directory.tree()), sweeper_(sweeper) {}

  // `id` may be any text.
  Task<std::optional<Volume>> find(std::string id);
  Task<Volume> get(std::string id);   // NOT_FOUND
  Task<void> remove(std::string id);  // if it exists; its files go in the background

  Task<void> create(VolumeSpec spec);  // ALREADY_EXISTS
  Task<void> setLimit(HeldInode root, Usage limit);
  Task<SnapshotInfo> takeSnapshot(HeldInode root, std::string name);

 private:
  Task<void> setOwnerAndMode(HeldInode root, VolumeSpec spec);
  Task<void> makeCopy(Spot spot, SnapshotInfo snapshot, std::string_view prefix);

  VolumeDirectory& directory_;
  Tree& tree_;
  Sweeper& sweeper_;
};

}  // namespace dfs::csi
