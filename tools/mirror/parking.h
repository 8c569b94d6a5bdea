#pragma once
// Where an update keeps inodes while they have no proper name (E8): two directories at the top.
//
// Thread: the loop's. Owner: StepApplier; it outlives its promises, one at a time.
// Invariant: a parked inode is within reach of the same users as before. Who may read it in an older
// copy depends on where it is now (P5).

#include "tools/mirror/directory.h"

namespace dfs {

inline constexpr uint8_t kParkingLayout = 1;   // grows when the names of parked inodes change
inline constexpr uint8_t kNotResumable = 255;  // in place of a layout

class Parking {
 public:
  Parking(MirrorDirectory& directory, uint64_t update);  // update: as for StepApplier

  bool hasName(const std::string& name) const { return name == linksName_ || name == movedName_; }
  Task<Outcome<HeldInode>> forLinks();  // root's alone; has a name of each new inode with several
  Task<Outcome<HeldInode>> behind(std::vector<HeldInode> ancestors);
  // The place for an entry below these directories of the base, which are given from the top down.
  Task<Errno> remove();  // with all that is still there; the top keeps its mtime

 private:
  struct Door {
    InodeId original;  // in the base; none: the outermost
    HeldInode directory;
  };

  Task<Outcome<HeldInode>> make(HeldInode parent, std::string name);
  Task<Errno> removeDirectories();
  Task<Errno> addDoor(std::optional<HeldInode> original);

  MirrorDirectory& directory_;
  const std::string linksName_, movedName_;
  std::optional<HeldInode> links_;
  std::vector<Door> doors_;  // nested; those of the last call
};

}  // namespace dfs
