#pragma once
// Two directories at the top of a mirror, in which an update keeps (parks) inodes while they have
// no proper name (E8).
//
// Thread: the loop's.
// Owner: StepApplier. The object outlives its promises, of which one runs at a time.
// Invariant: a parked inode is within reach of the same users as before. That matters because who
// may read it in an older copy depends on where it is now (P5).

#include "tools/mirror/directory.h"

namespace dfs {

inline constexpr uint8_t kParkingLayout = 1;  // Increase it when the names of parked inodes change.
inline constexpr uint8_t kNotResumable = 255;
// A checkpoint that cannot be resumed has this in place of a layout.

class Parking {
 public:
  Parking(MirrorDirectory& directory, uint64_t update);
  // `update` has the same meaning as for StepApplier.

  bool hasName(const std::string& name) const { return name == linksName_ || name == movedName_; }
  Task<Outcome<HeldInode>> forLinks();
  // Returns a directory that only root can enter. It holds one name of each new inode that has
  // several.

  Task<Outcome<HeldInode>> behind(std::vector<HeldInode> ancestors);
  // Returns the directory in which to park an entry that lay below `ancestors`, which are
  // directories of the base, from the top down.

  Task<Errno> remove();
  // Removes both directories with all that is still in them. The top keeps its mtime.

 private:
  struct Door {
    InodeId original;
    // The directory of the base whose permissions this one has. Zero for the outermost.

    HeldInode directory;
  };

  Task<Outcome<HeldInode>> make(HeldInode parent, std::string name);
  Task<Errno> removeDirectories();
  Task<Errno> addDoor(std::optional<HeldInode> original);

  MirrorDirectory& directory_;
  const std::string linksName_, movedName_;
  std::optional<HeldInode> links_;
  std::vector<Door> doors_;  // The nested directories from the last call of behind().
};

}  // namespace dfs
