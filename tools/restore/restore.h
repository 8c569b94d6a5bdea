#pragma once
// Restores files from the trash, from earlier versions and from snapshots.
//
// Thread: the loop's. The tree and the observer outlive the promise. Errors: as in recursive.h.

#include "fuse-client/paths/history.h"

namespace dfs {

struct Restoring {
  std::string at = {};  // a name in `.snap`; empty: out of the trash
  std::string to = {};  // another path for it; empty: its own
  bool all = false;     // of the trash: not only what was deleted last (last_removal.h)
};

Task<Errno> restore(Tree& tree, std::string path, Restoring how, TreeObserver& observer);
// Brings back a file or a tree, and the deleted directories above it, as copyTree() does. It removes
// nothing. With `at`, what is there and differs is overwritten, and so becomes a version; out of the
// trash, nothing is. NO_ENT: nothing is kept of it.

}  // namespace dfs
