#pragma once
// Decides what `dfs fsck --repair` copies and deletes.
//
// Thread: any; values only.

#include "tools/fsck/problems.h"

namespace dfs::fsck {

struct Repairs {
  std::map<std::pair<BlockId, NodeId>, NodeId> copies;
  // Maps a block and the store that needs it to the store from which it is copied.

  std::set<BlockId> unnamed, kept;  // The blocks to delete.
  std::set<BlockId> reconciled;
  // The blocks whose heads are to rebuild or delete fragments (Z7, Z8).

  std::string text() const;
};

Repairs planRepairs(const Checked& checked, bool discardKept);
// With `discardKept`, the plan also deletes the blocks kept since a restore of the metadata.

}  // namespace dfs::fsck
