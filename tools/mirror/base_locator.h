#pragma once
// Finds the inode of a mirror that had a certain path in its last snapshot, wherever an update has
// moved it since. So neither side stores a map of inodes (E8).
//
// Thread: the loop's. Owner: StepApplier; it outlives its promises, one at a time.
// It follows no symbolic link, so it finds nothing outside that snapshot.

#include "tools/mirror/directory.h"

namespace dfs {

class BaseLocator {
 public:
  BaseLocator(MirrorDirectory& directory, std::optional<HeldInode> base)
      : directory_(directory), base_(kj::mv(base)) {}
  // base: the top in the snapshot; none: the mirror was empty.

  Task<Errno> locate(bool fromTop, std::string path);  // REQUIRES: its names are valid
  InodeId ino() const;                                 // of what was located last
  std::string path() const;                            // for messages
  Task<Outcome<HeldInode>> live();                     // STALE: it has been removed
  Task<Outcome<InodeId>> entry(std::string name);      // of the located directory
  std::vector<HeldInode> trail() const;  // in the snapshot, from below the top to what was located
  Task<Outcome<HeldInode>> file(std::string path);  // locates it. INVAL: it is no regular file

 private:
  struct Step {
    std::string name;
    HeldInode inode;
  };

  Task<Outcome<HeldInode>> lookUp(std::string name);

  MirrorDirectory& directory_;
  const std::optional<HeldInode> base_;
  std::vector<Step> steps_;
  std::optional<HeldInode> live_;
};

}  // namespace dfs
