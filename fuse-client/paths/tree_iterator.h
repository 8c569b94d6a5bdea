#pragma once
// Yields the entries below a directory in preorder, at any depth.
//
// Thread: the loop's. Owner: its user; it outlives the promise of next(), one at a time, and the tree
// outlives it. Memory grows with the depth of the tree, not with its size.

#include "fuse-client/paths/directory_reader.h"

#include <deque>

namespace dfs {

class TreeIterator {
 public:
  struct Entry {
    Spot spot;         // it has an inode
    std::string path;  // "/a/b"; that of its directory is cut at kTargetBytesMax
    uint32_t depth;    // 1: in the top directory
  };

  TreeIterator(Tree& tree, const HeldInode& top,
               DirectoryReader::Entries entries = DirectoryReader::Entries::STORED);

  Task<Outcome<std::optional<Entry>>> next();
  // None: the end. An error is about the directory failedPath(), which the next call leaves.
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
