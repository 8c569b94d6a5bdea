#pragma once
// Applies sorted changes to a tree by writing new nodes to free pages. The old tree stays intact.
//
// Neighbouring nodes are packed together, so keys that ascend in many places at once, as block ids
// do in each chain, leave full pages behind.
//
// Thread: the loop's. Owner: one commit.

#include "common/async/work_budget.h"
#include "storaged/tree/node_cache.h"
#include "storaged/tree/used_pages.h"

#include <deque>
#include <span>

namespace dfs::block {

struct TreeChange {
  std::string key;
  const std::optional<std::string>* value;  // An empty optional erases the key.
};

class TreeUpdate {
 public:
  TreeUpdate(kj::Timer& timer, MirroredPages& pages, NodeCache& cache, UsedPages& used);
  KJ_DISALLOW_COPY(TreeUpdate);

  Task<Outcome<PageRef>> apply(PageRef root, std::span<const TreeChange> changes);
  // Returns the new root. Some pages of the new tree may still be staged. Fails with NO_SPACE or
  // IO, or with CORRUPT if a node is bad in both files.

  std::vector<uint32_t> taken;     // Pages allocated from `used`, even if apply() has failed.
  std::vector<uint32_t> replaced;  // Pages that only the old tree uses.

 private:
  using Entries = std::vector<TreeEntry>;
  struct Run {  // The entries of neighbouring nodes that are being rewritten.
    std::deque<TreeEntry> entries;
    size_t bytes = 0;
    void append(Entries more);
  };

  Task<Entries> takeApart(PageRef ref, std::span<const TreeChange> changes);
  // Returns the node's entries with `changes` applied, and adds its pages to `replaced`.

  Task<Entries> rewriteChildren(NodePtr branch, std::span<const TreeChange> changes);
  void pack(Run& run, uint8_t level, size_t bytesLeftMax, Entries& parent);
  TreeEntry write(uint8_t level, const Entries& entries);

  MirroredPages& pages_;
  NodeCache& cache_;
  UsedPages& used_;
  WorkBudget budget_;
  Errno err_ = Errno::OK;
};

}  // namespace dfs::block
