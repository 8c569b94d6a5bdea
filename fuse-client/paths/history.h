#pragma once
// Access to deleted and overwritten files, by the paths of a Tree and with its user's rights.
//
// Thread: the loop's. The tree and the observer outlive the promise.
// A path need not exist any more. Errors are those of a path walk and of fuse-client/vfs/past.h.

#include "fuse-client/paths/recursive.h"
#include "fuse-client/vfs/past.h"

namespace dfs {

Task<Outcome<std::vector<PastEntry>>> versionsOf(Tree& tree, std::string path);
// Returns the path's versions, newest first, including the current one. Fails with NO_ENT if there
// never was a version, or none is kept.

struct Trash {
  struct Item {
    std::string path;
    // Relative to the requested path: "" for that path itself, and "/a/b" below it.

    PastEntry entry;
  };

  std::vector<Item> items;
  // Newest first, one for each path, without the temporary names of parts.h.

  bool more = false;  // There are further items, which need not be older.
};

Task<Outcome<Trash>> trashOf(Tree& tree, std::string path, bool recursive,
                             size_t itemsMax = SIZE_MAX);
// Without `recursive`, returns only what was deleted in the directory itself.

Task<Outcome<Past::Purged>> purgePast(Tree& tree, std::string path, Time before = {});

inline constexpr int64_t kBurstGapSec = 60;

}  // namespace dfs
