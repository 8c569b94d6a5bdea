#pragma once
// Compares the metadata with the blocks on the stores.
//
// Thread: any; values only.

#include "tools/fsck/picture.h"

namespace dfs::fsck {

enum class Severity { NOTE, WARNING, ERROR };  // a note is a loss in history alone

struct Problem {
  Severity severity;
  std::string
      one;  // "lacks a copy on store2", said of a block; without a block all there is to say
  std::string many = {};  // "lack a copy on store2": the cause, which others share
  BlockId block = {};
  uint64_t ino = 0;  // of the file that names it; 0: none
  uint64_t index = 0;
  uint32_t fromByte = 0;  // of the block: what lies before it is not affected
  bool isOfFragments = false;
};
using Problems = std::map<std::string, Problem>;  // by a stable key, so that rounds can be compared

struct Checked {
  Problems problems;
  Picture picture;
  std::set<BlockId> kept;  // since a restore of the metadata, wholly or their tails
  uint64_t inodes = 0, rows = 0;

  size_t count(Severity severity) const;
};

std::set<BlockId> findProblems(const Picture& picture, Problems& problems);
// Adds all that the picture alone shows. Returns the kept blocks.

}  // namespace dfs::fsck
