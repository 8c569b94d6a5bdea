#pragma once
// Restores files from the trash, from earlier versions and from snapshots.
//
// Thread: the loop's. The tree and the observer outlive the promise. Errors: as in recursive.h.

#include "fuse-client/paths/history.h"

namespace dfs {

struct Restoring {
  std::string at = {};  // A name in `.snap`. If it is empty, the files come from the trash.
  std::string to = {};  // The path to restore to. If it is empty, the original path is used.
  bool all = false;     // Restores all from the trash, not only the last deletion (last_removal.h).
};

Task<Errno> restore(Tree& tree, std::string path, Restoring how, TreeObserver& observer);
// Brings back a file or a tree, and the deleted directories above it, as copyTree() does. It
// removes nothing. With `how.at`, an existing file that differs is overwritten, and so becomes a
// version. A restore from the trash overwrites nothing. Fails with NO_ENT if nothing is kept of
// `path`.

}  // namespace dfs
