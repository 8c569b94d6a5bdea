#pragma once
// Volumes: directories whose size is their quota. README.md says what a crash leaves at each step.
//
// Thread: the loop's. Owner: Controller, which keeps conflicting calls apart.
// Errors: as in status.h.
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
  std::string source;  // See VolumeSpec::source.
};

struct VolumeSpec {
  std::string id;
  Usage limit;
  uint32_t mode = 0777, uid = 0, gid = 0;
  // These apply to the volume's root. A copy gets those of its source instead.

  std::string source;
  // "nothing", "snapshot ID" or "volume ID". It is stored with the volume, so that a repeated
  // request can be recognized.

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
  Task<Volume> get(std::string id);  // Fails with NOT_FOUND if there is no such volume.
  Task<void> remove(std::string id);
  // Does nothing if there is no such volume. The files are deleted in the background.

  Task<void> create(VolumeSpec spec);  // Fails with ALREADY_EXISTS if the name is taken.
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
