#pragma once
// The nodes that were used last, up to a size, over the pages that have them all.
//
// Thread: the loop's. Owner: BTree. Nodes never change, and one is known by page and checksum: so nothing is ever invalidated.

#include "storaged/tree/tree_node.h"

#include <list>
#include <unordered_map>

namespace dfs::block {

class NodeCache {
 public:
  NodeCache(MirroredPages& pages, size_t bytesMax) : pages_(pages), bytesMax_(bytesMax) {}
  KJ_DISALLOW_COPY(NodeCache);

  NodePtr find(PageRef ref);        // null: it is not in memory
  Task<NodePtr> load(PageRef ref);  // null: it is bad in both files
  NodePtr loadNow(PageRef ref);     // the same; the loop waits for the disk
  NodePtr add(Blob blob);

 private:
  void remove(std::list<NodePtr>::iterator node);

  MirroredPages& pages_;
  const size_t bytesMax_;
  size_t bytes_ = 0;
  std::list<NodePtr> recent_;  // the newest first
  std::unordered_map<uint32_t, std::list<NodePtr>::iterator> byPage_;
};

}  // namespace dfs::block
