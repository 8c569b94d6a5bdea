#pragma once
// A directory that is restored under a default quota gets its former own quota before its contents,
// which may not fit the default (Q10). SettingsRestorer does the rest afterwards, and reports failures.
//
// Thread: the loop's. Owner: a Copier; it outlives its promises, and so does the tree.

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
  std::set<InodeId> withoutDefault_;  // so that a tree of new directories costs one call
};

}  // namespace dfs
