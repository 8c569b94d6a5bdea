#pragma once
// Keeps the directories that programs have listed, and those known below them, in the order of a
// depth-first walk, together with the position of the last listing. This is a guess: nothing
// depends on its being complete or current.
//
// Thread: the loop's. Owner: ListAhead.
// Invariants:
//   1. Each directory is followed by those below it. A directory of depth 0 begins another tree.
//   2. It holds at most nodesMax + 1 directories. Only enter() removes any.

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
    bool isVisited = false;  // A program has listed it.
    bool isFetched = false;  // It was prefetched, or the name server has skipped it.
    bool hasSubdirectories = false;
    uint64_t knownTo = 0;
    // The cookie up to which its entries are counted and its subdirectories added.

    uint32_t entries = 0;         // The entries counted so far.
    uint32_t entriesAtLeast = 0;  // Set if the listing has not fitted into a reply.
    uint32_t usedItems = 0;
    // The items for which its listing has earned budget. This and `unusedItems` count as in
    // Session.listTrees.

    uint32_t unusedItems = 0;  // The prefetched items, until a program lists them.
  };
  using Place = std::list<Node>::iterator;

  WalkOrder() = default;
  KJ_DISALLOW_COPY(WalkOrder);

  Place end() { return nodes_.end(); }
  Place current() { return current_; }  // Returns end() if there is none.
  Place find(InodeId ino);              // Returns end() if the directory is unknown.
  Place next(Place place);              // Returns end() after the last directory of the same tree.

  Place enter(InodeId ino, size_t nodesMax);
  // Makes the directory current. If it has been listed before and is not current already, a new
  // walk begins there.
  void leave() { current_ = nodes_.end(); }
  Place endOfSubtree(Place place);
  void add(Place before, InodeId ino, Place parent, size_t nodesMax);
  // Does nothing if the directory is known, or there is no room.

 private:
  Place erase(Place place);
  void restart(Place top);

  std::list<Node> nodes_;
  std::unordered_map<uint64_t, Place> places_;  // By inode.
  Place current_ = nodes_.end();
};

}  // namespace dfs
