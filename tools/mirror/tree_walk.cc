#include "tools/mirror/tree_walk.h"

#include "fuse-client/paths/tree_iterator.h"

#include <deque>

namespace dfs {

Task<Errno> visitAllBelow(Tree& tree, HeldInode top, EntryVisitor visit) {
  constexpr size_t kVisitsAtOnce = 256;
  TreeIterator entries(tree, top);
  std::deque<kj::Promise<Errno>> visits;
  auto result = Errno::OK;
  for (bool more = true; more || !visits.empty();) {
    if (more && visits.size() < kVisitsAtOnce) {
      auto next = co_await entries.next();
      if (result == Errno::OK) result = next.err();
      more = result == Errno::OK && next->has_value();
      if (more) visits.push_back(visit((*next)->spot, (*next)->path).eagerlyEvaluate(nullptr));
      continue;
    }
    auto err = co_await kj::mv(visits.front());
    visits.pop_front();
    if (result == Errno::OK) result = err;
  }
  co_return result;
}

}  // namespace dfs
