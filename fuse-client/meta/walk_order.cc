#include "fuse-client/meta/walk_order.h"

#include <iterator>

namespace dfs {

WalkOrder::Place WalkOrder::find(InodeId ino) {
  auto found = places_.find(ino.value);
  return found == places_.end() ? nodes_.end() : found->second;
}

WalkOrder::Place WalkOrder::next(Place place) {
  ++place;
  return place == nodes_.end() || place->depth == 0 ? nodes_.end() : place;
}

WalkOrder::Place WalkOrder::endOfSubtree(Place place) {
  auto depth = place->depth;
  ++place;
  while (place != nodes_.end() && place->depth > depth) ++place;
  return place;
}

void WalkOrder::add(Place before, InodeId ino, Place parent, size_t nodesMax) {
  if (nodes_.size() >= nodesMax || places_.contains(ino.value)) return;
  places_.emplace(ino.value, nodes_.insert(before, Node{ino, parent->ino, parent->depth + 1}));
}

WalkOrder::Place WalkOrder::erase(Place place) {
  places_.erase(place->ino.value);
  return nodes_.erase(place);
}

WalkOrder::Place WalkOrder::enter(InodeId ino, size_t nodesMax) {
  auto place = find(ino);
  if (place == nodes_.end()) {
    place = nodes_.insert(nodes_.end(), Node{ino});
    places_.emplace(ino.value, place);
  } else if (place->isVisited && place != current_) {
    restart(place);
  }
  current_ = place;
  if (nodes_.size() >= nodesMax) {
    // First what the walk has passed, then what it will reach last.
    while (nodes_.begin() != place) erase(nodes_.begin());
    while (nodes_.size() > nodesMax / 2 + 1) erase(std::prev(nodes_.end()));
  }
  return place;
}

void WalkOrder::restart(Place top) {
  *top = Node{top->ino, top->parent, top->depth};
  auto last = endOfSubtree(top);
  for (auto place = std::next(top); place != last;) {
    // What was fetched in vain is remembered. Else a program that polls would keep watching another mount's directories.
    if (place->isFetched && !place->isVisited) {
      place->knownTo = place->entries = 0;
      ++place;
    } else {
      place = erase(place);
    }
  }
}

}  // namespace dfs
