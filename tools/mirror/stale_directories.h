#pragma once
// An update without a base builds all files anew, but keeps the directories that both sides have,
// with their quotas, schedules and snapshots (E12). The others have a mark until they are removed,
// so an interrupted update can continue.
//
// Thread: the loop's. Owner: StepApplier; it outlives its promises, and the directory outlives it.

#include "tools/mirror/directory.h"

namespace dfs {

class StaleDirectories {
 public:
  StaleDirectories(MirrorDirectory& directory, uint64_t update);  // update: as for StepApplier

  Task<Errno> markAll();  // and removes all other entries of the tree
  Task<Errno> makeRoom(HeldInode parent, std::string name, bool forDirectory);
  // A directory of that name loses its mark, or is removed.
  Task<Errno> removeIn(HeldInode parent);  // those that still have it

 private:
  Task<Errno> mark(HeldInode directory);

  MirrorDirectory& directory_;
  const std::string mark_;  // an extended attribute
};

}  // namespace dfs
