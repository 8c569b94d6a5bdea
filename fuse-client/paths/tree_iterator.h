#pragma once
// Yields the entries below a directory in preorder, at any depth.
//
// Thread: the loop's. Owner: the caller. The iterator outlives the promise of next(), and only one
// such promise may be pending. The tree outlives the iterator. Memory grows with the depth of the
// tree, not with its size.

#include "fuse-client/paths/directory_reader.h"

#include <deque>

namespace dfs {

class TreeIterator {
 public:
  struct Entry {
    Spot spot;         // Always has an inode.
    std::string path;  // Such as "/a/b". The part for its directory is cut at kTargetBytesMax.
    uint32_t depth;    // Entries of the top directory have depth 1.
  };

  TreeIterator(Tree& tree, const HeldInode& top,
               DirectoryReader::Entries entries = DirectoryReader::Entries::STORED);

  Task<Outcome<std::optional<Entry>>> next();
  // Returns nullopt at the end. An error concerns the directory failedPath(), and the next call
  // continues after that directory.
  const std::string& failedPath() const { return failedPath_; }

 private:
  struct Level {
    HeldInode directory;
    std::string path;
    DirectoryReader reader;
    std::vector<TreeEntry> page = {};
  };

  Tree& tree_;
  const DirectoryReader::Entries entries_;
  std::deque<Level> levels_;
  std::string failedPath_;
};

}  // namespace dfs
