#pragma once
// Compares the metadata with the blocks on the stores.
//
// Thread: any; values only.

#include "tools/fsck/picture.h"

namespace dfs::fsck {

enum class Severity { NOTE, WARNING, ERROR };  // A NOTE is a loss that affects only history.

struct Problem {
  Severity severity;
  std::string one;
  // What is wrong with the block, like "lacks a copy on store2". For a problem without a block, it
  // is the whole message.

  std::string many = {};
  // The plural, like "lack a copy on store2". Problems with the same cause share it.

  BlockId block = {};
  uint64_t ino = 0;  // The file that references the block, or zero if there is none.
  uint64_t index = 0;
  uint32_t fromByte = 0;  // The bytes of the block before this offset are not affected.
  bool isOfFragments = false;
};
using Problems = std::map<std::string, Problem>;
// The keys are stable, so that the results of several rounds can be compared.

struct Checked {
  Problems problems;
  Picture picture;
  std::set<BlockId> kept;
  // The blocks that are kept, wholly or in their tails, since a restore of the metadata.

  uint64_t inodes = 0, rows = 0;

  size_t count(Severity severity) const;
};

std::set<BlockId> findProblems(const Picture& picture, Problems& problems);
// Adds all problems that the picture alone shows. Returns the blocks for Checked::kept.

}  // namespace dfs::fsck
