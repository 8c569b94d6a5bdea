#pragma once
// An LRU cache of tree nodes over MirroredPages, limited to a number of bytes.
//
// Thread: the loop's. Owner: BTree. Nodes are immutable and are identified by page and checksum, so
// the cache needs no invalidation.

#include "storaged/tree/tree_node.h"

#include <list>
#include <unordered_map>

namespace dfs::block {

class NodeCache {
 public:
  NodeCache(MirroredPages& pages, size_t bytesMax) : pages_(pages), bytesMax_(bytesMax) {}
  KJ_DISALLOW_COPY(NodeCache);

  NodePtr find(PageRef ref);        // Returns null if the node is not cached.
  Task<NodePtr> load(PageRef ref);  // Returns null if the node is bad in both files.
  NodePtr loadNow(PageRef ref);     // Works like load(), but blocks the event loop.
  NodePtr add(Blob blob);

 private:
  void remove(std::list<NodePtr>::iterator node);

  MirroredPages& pages_;
  const size_t bytesMax_;
  size_t bytes_ = 0;
  std::list<NodePtr> recent_;  // The most recently used node comes first.
  std::unordered_map<uint32_t, std::list<NodePtr>::iterator> byPage_;
};

}  // namespace dfs::block
