#pragma once
// An update without a base builds all files anew, but keeps the directories that both sides have,
// with their quotas, schedules and snapshots (E12). The other directories carry a mark until they
// are removed, so an interrupted update can continue.
//
// Thread: the loop's.
// Owner: StepApplier. The object outlives its promises, and the directory outlives it.

#include "tools/mirror/directory.h"

namespace dfs {

class StaleDirectories {
 public:
  StaleDirectories(MirrorDirectory& directory, uint64_t update);
  // `update` has the same meaning as for StepApplier.

  Task<Errno> markAll();  // Marks all directories of the tree, and removes all other entries.
  Task<Errno> makeRoom(HeldInode parent, std::string name, bool forDirectory);
  // If a directory has that name, it loses its mark if `forDirectory` is set, and is removed
  // otherwise.

  Task<Errno> removeIn(HeldInode parent);  // Removes the subdirectories that still have the mark.

 private:
  Task<Errno> mark(HeldInode directory);

  MirrorDirectory& directory_;
  const std::string mark_;  // The name of the extended attribute.
};

}  // namespace dfs
