#pragma once
// Finds the inode of a mirror that had a certain path in the mirror's last snapshot (the base),
// wherever an update has moved it since. So neither side stores a map of inodes (E8).
//
// Thread: the loop's.
// Owner: StepApplier. The locator outlives its promises, of which one runs at a time.
// It follows no symbolic link, so it finds nothing outside that snapshot.

#include "tools/mirror/directory.h"

namespace dfs {

class BaseLocator {
 public:
  BaseLocator(MirrorDirectory& directory, std::optional<HeldInode> base)
      : directory_(directory), base_(kj::mv(base)) {}
  // `base` is the top directory in the snapshot. It is not set if the mirror was empty.

  Task<Errno> locate(bool fromTop, std::string path);  // REQUIRES: the names in `path` are valid.
  InodeId ino() const;       // Returns the number of the inode that was located last.
  std::string path() const;  // Returns its path, for messages.
  Task<Outcome<HeldInode>> live();
  // Returns the located inode as it is now. Fails with STALE if it has been removed.

  Task<Outcome<InodeId>> entry(std::string name);
  // Looks up a name in the located directory, in the snapshot.

  std::vector<HeldInode> trail() const;
  // Returns the snapshot's inodes on the path, from below the top to the located inode.

  Task<Outcome<HeldInode>> file(std::string path);
  // Locates `path`, and returns its inode in the snapshot. Fails with INVAL if that is not a
  // regular file.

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
