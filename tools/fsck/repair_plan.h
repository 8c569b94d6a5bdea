#pragma once
// Decides what `dfs fsck --repair` copies and deletes.
//
// Thread: any; values only.

#include "tools/fsck/problems.h"

namespace dfs::fsck {

struct Repairs {
  std::map<std::pair<BlockId, NodeId>, NodeId> copies;  // a block, on that store, from that one
  std::set<BlockId> unnamed, kept;                      // to be deleted
  std::set<BlockId> reconciled;  // their heads rebuild or delete fragments (Z7, Z8)

  std::string text() const;
};

Repairs planRepairs(const Checked& checked, bool discardKept);

}  // namespace dfs::fsck
