#pragma once
// On which class of stores a chain's blocks take space (J8).
//
// Thread: any; pure.

#include "common/cluster/view.h"

#include <algorithm>

namespace dfs {

inline bool takesSpaceOn(const View& view, ChainId id, StorageClass storageClass) {
  // By its members, not its pool: a mixed chain is on both. Every chain is on ANY.
  if (storageClass == StorageClass::ANY) return true;
  auto* chain = view.chain(id);
  return chain != nullptr && std::ranges::any_of(chain->members, [&](auto& member) {
           auto* node = view.node(member.node);
           return node != nullptr && node->isIn(storageClass);
         });
}

}  // namespace dfs
