#pragma once
// Lists the entries of a directory with their attributes, a page at a time, in no useful order.
//
// Thread: the loop's. Owner: the caller. The reader outlives the promise of next(), and only one
// such promise may be pending.
// Invariant: an entry that exists from the first page to the last is returned exactly once.

#include "fuse-client/paths/tree.h"

#include <vector>

namespace dfs {

struct TreeEntry {
  std::string name;
  HeldInode inode;  // For a symbolic link, this is the link itself.
};

class DirectoryReader {
 public:
  enum class Entries {
    STORED,
    WITH_SNAPSHOTS,  // A real directory named `.snap` lists the snapshots too.
    AS_SAVED,
    // Like STORED, but does not wait for mounts that are writing files (see Vfs::lookup()).
  };
  DirectoryReader(Tree& tree, HeldInode directory, Entries entries = Entries::STORED)
      : tree_(tree), directory_(kj::mv(directory)), entries_(entries) {}

  Task<Outcome<std::vector<TreeEntry>>> next(uint32_t entriesMax = 256);
  // Returns the next page, without "." and "..". An empty page marks the end. Fails with NOT_DIR,
  // or with ACCESS unless the user may read and search the directory.
  Task<Outcome<std::vector<Listing>>> nextNames(uint32_t entriesMax);
  // Continues like next(), but without attributes. Returns only stored entries.

 private:
  Tree& tree_;
  HeldInode directory_;
  Entries entries_;
  uint64_t cookie_ = 0;
};

Task<Outcome<std::vector<TreeEntry>>> listDirectory(Tree& tree, HeldInode directory);
// Reads all pages.
Task<Outcome<bool>> isEmptyDirectory(Tree& tree, HeldInode directory);

}  // namespace dfs
