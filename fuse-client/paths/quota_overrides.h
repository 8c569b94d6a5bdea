#pragma once
// Gives a directory that is restored under a default quota its own former quota before its contents
// are restored, since they may not fit the default (Q10). SettingsRestorer restores the other
// settings afterwards, and reports failures.
//
// Thread: the loop's. Owner: a Copier. This object and the tree outlive its promises.

#include "fuse-client/paths/tree.h"

#include <set>

namespace dfs {

class QuotaOverrides {
 public:
  explicit QuotaOverrides(Tree& tree) : tree_(tree) {}

  Task<void> restore(InodeId parent, InodeId created, InodeId former, Time formerCreated);

 private:
  Task<bool> hasDefault(InodeId directory);

  Tree& tree_;

  std::set<InodeId> withoutDefault_;
  // Directories known to have no default quota, so that a tree of new directories costs one call.
};

}  // namespace dfs
