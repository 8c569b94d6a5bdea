#pragma once
// What was deleted and overwritten, by paths of a tree and with its user's rights.
//
// Thread: the loop's. The tree and the observer outlive the promise.
// A path need not be there any more. Errors are those of a walk and of fuse-client/vfs/past.h.

#include "fuse-client/paths/recursive.h"
#include "fuse-client/vfs/past.h"

namespace dfs {

Task<Outcome<std::vector<PastEntry>>> versionsOf(Tree& tree, std::string path);
// Newest first, what stands included. NO_ENT: there never was any, or none is kept.

struct Trash {
  struct Item {
    std::string path;  // from the one that was asked for: "" is that, then "/a/b"
    PastEntry entry;
  };
  std::vector<Item> items;  // newest first, one for each path; no part names
  bool more = false;        // there are others, which need not be older
};

Task<Outcome<Trash>> trashOf(Tree& tree, std::string path, bool recursive,
                             size_t itemsMax = SIZE_MAX);
// Not recursive: what was deleted in that directory itself.

Task<Outcome<Past::Purged>> purgePast(Tree& tree, std::string path, Time before = {});

inline constexpr int64_t kBurstGapSec = 60;

}  // namespace dfs
