#pragma once
// The directories that programs have listed and those known below them, in the order of a depth-first walk, and the place of the last
// listing in that order. It is a guess: nothing depends on its being complete or current.
//
// Thread: the loop's. Owner: ListAhead.
// Invariants:
//   1. Each directory is followed by those below it. One of depth 0 begins another tree.
//   2. It has at most one more than nodesMax directories. Only enter() removes some.

#include "common/base/ids.h"

#include <kj/common.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <unordered_map>

namespace dfs {

class WalkOrder {
 public:
  struct Node {
    InodeId ino;
    InodeId parent = {};
    uint32_t depth = 0;
    bool isVisited = false;  // a program has listed it
    bool isFetched = false;  // ahead, or the name server has passed it over
    bool hasSubdirectories = false;
    uint64_t knownTo =
        0;  // the cookie up to which its entries are counted, and its subdirectories added
    uint32_t entries = 0;         // so far
    uint32_t entriesAtLeast = 0;  // if it has not fitted a reply
    uint32_t usedItems =
        0;  // what its listing has earned; this and the next count as in Session.listTrees
    uint32_t unusedItems = 0;  // fetched ahead, until it is listed
  };
  using Place = std::list<Node>::iterator;

  WalkOrder() = default;
  KJ_DISALLOW_COPY(WalkOrder);

  Place end() { return nodes_.end(); }
  Place current() { return current_; }  // or end()
  Place find(InodeId ino);              // likewise
  Place next(Place place);              // in the same tree; likewise

  Place enter(InodeId ino, size_t nodesMax);
  // Makes it current. If it was listed before the current one, a new walk begins there.
  void leave() { current_ = nodes_.end(); }
  Place endOfSubtree(Place place);
  void add(Place before, InodeId ino, Place parent, size_t nodesMax);  // unless it is known

 private:
  Place erase(Place place);
  void restart(Place top);

  std::list<Node> nodes_;
  std::unordered_map<uint64_t, Place> places_;  // by inode
  Place current_ = nodes_.end();
};

}  // namespace dfs
