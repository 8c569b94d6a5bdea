#pragma once
// A position among the entries of a tree's leaves.
//
// Thread: the loop's. The cursor keeps the nodes on its path alive.

#include "storaged/tree/tree_node.h"

#include <functional>

namespace dfs::block {

class TreeCursor {
 public:
  using Fetch = std::function<NodePtr(PageRef)>;  // A null result invalidates the cursor.

  TreeCursor(Fetch fetch, PageRef root, std::string_view key) : fetch_(kj::mv(fetch)) {
    // Starts at the first entry that is not less than `key`, in the leaf where `key` belongs. That
    // position may be past the leaf's end; see settle().
    if (root.page != 0) descend(root, key);
  }

  bool valid() const { return !path_.empty() && path_.back().at < path_.back().node->size(); }
  std::string_view key() const { return path_.back().node->key(path_.back().at); }
  std::string_view value() const { return path_.back().node->value(path_.back().at); }
  NodePtr leaf() const { return path_.back().node; }

  void settle() {
    // If the cursor is past the end of a leaf, moves it to the beginning of the next leaf.
    if (path_.empty() || valid()) return;
    while (!path_.empty() && ++path_.back().at >= path_.back().node->size()) path_.pop_back();
    if (!path_.empty()) descend(path_.back().node->child(path_.back().at), {});
  }
  void next() {
    ++path_.back().at;
    settle();
  }

 private:
  struct Step {
    NodePtr node;
    size_t at;
  };

  void descend(PageRef ref, std::string_view key) {
    while (auto node = fetch_(ref)) {
      bool isLeaf = node->level() == 0;
      path_.push_back({node, isLeaf ? node->lowerBound(key) : node->childFor(key)});
      if (isLeaf) return;
      ref = node->child(path_.back().at);
    }
    path_.clear();
  }

  Fetch fetch_;
  std::vector<Step> path_;
};

}  // namespace dfs::block
