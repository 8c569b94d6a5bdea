#pragma once
// Tells on which class of stores a chain's blocks take space (J8).
//
// Thread: any; pure.

#include "common/cluster/view.h"

#include <algorithm>

namespace dfs {

bool hasMemberOn(const View& view, const auto& members, StorageClass storageClass) {
  return std::ranges::any_of(members, [&](auto& member) {
    auto* node = view.node(member.node);
    return node != nullptr && node->isIn(storageClass);
  });
}

inline bool takesSpaceOn(const View& view, ChainId id, StorageClass storageClass) {
  // Judges by the chain's members, not by its pool, so a mixed chain is on both classes. Every
  // chain is on ANY. The metadata does not say which blocks are cold, so any of them may lie on the
  // chain's stripes.
  if (storageClass == StorageClass::ANY) return true;
  auto* chain = view.chain(id);
  auto isOn = [&](auto& group) { return hasMemberOn(view, group.members, storageClass); };
  return chain != nullptr && (isOn(*chain) || std::ranges::any_of(chain->stripes, isOn));
}

}  // namespace dfs
