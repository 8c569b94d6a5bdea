#pragma once
// Rolls a directory back to a snapshot, or clones a snapshot into a new directory.
//
// Thread: the loop's. The tree and the observer outlive the promise.
// Errors: as in recursive.h. The work is not atomic; after a failure it can be repeated.

#include "fuse-client/paths/recursive.h"

namespace dfs {

Task<Errno> restoreSnapshot(Tree& tree, HeldInode from, Spot to, TreeObserver& observer);
// Makes `to`, which need not exist, equal to the directory `from` of a snapshot: contents (by
// reference), types, hard links, and as far as the user may set them, modes, owners, times, ACLs
// and extended attributes. Directories and matching files keep their inodes, so a second run
// changes nothing. The cluster's /.dfs is neither copied nor changed. The snapshot is pinned
// meanwhile, and all is durable at the end. Fails with ACCESS if entries had to be kept;
// rollback_plan.h says which, and has the other errors. Fails with kFileChanged or CHANGED if an
// entry was replaced while this ran, and was left alone.

struct PlannedChange {
  enum class Kind { CREATE, REPLACE, UPDATE, REMOVE };
  // UPDATE changes the attributes of a directory.

  Kind kind;
  std::string path;
};

Task<Errno> previewRestore(Tree& tree, HeldInode from, std::optional<HeldInode> to,
                           TreeObserver& observer, std::vector<PlannedChange>& changes);
// Fills `changes` with what restoreSnapshot() would do, sorted by path, and reports the failures
// that can be foreseen. `changes` outlives the promise.

}  // namespace dfs
