#pragma once
// The entries of a directory with their attributes, a page at a time, in no useful order.
//
// Thread: the loop's. Owner: who lists; it outlives the promise of next(), one at a time.
// Invariant: what is there from the first page to the last comes exactly once.

#include "fuse-client/paths/tree.h"

#include <vector>

namespace dfs {

struct TreeEntry {
  std::string name;
  HeldInode inode;  // of a symbolic link: the link
};

class DirectoryReader {
 public:
  enum class Entries {
    STORED,
    WITH_SNAPSHOTS,  // of a real directory named `.snap`
    AS_SAVED,        // as STORED, but does not wait for the mounts that write files (Vfs::lookup())
  };
  DirectoryReader(Tree& tree, HeldInode directory, Entries entries = Entries::STORED)
      : tree_(tree), directory_(kj::mv(directory)), entries_(entries) {}

  Task<Outcome<std::vector<TreeEntry>>> next(uint32_t entriesMax = 256);
  // Without "." and ".."; empty: the end. NOT_DIR; ACCESS unless the user may read and search it.
  Task<Outcome<std::vector<Listing>>> nextNames(uint32_t entriesMax);
  // Goes on like next(), but without attributes. Only what is stored.

 private:
  Tree& tree_;
  HeldInode directory_;
  Entries entries_;
  uint64_t cookie_ = 0;
};

Task<Outcome<std::vector<TreeEntry>>> listDirectory(Tree& tree, HeldInode directory);  // all pages
Task<Outcome<bool>> isEmptyDirectory(Tree& tree, HeldInode directory);

}  // namespace dfs
