#pragma once
// Bounds on the size of a chain's stripes, and of the messages that carry them.

#include "common/cluster/view.h"

namespace dfs {

inline constexpr size_t kStripeMembersMax = 64;
// PERSISTED: a command with more members in a stripe is refused.

inline size_t stripeWireBytes(const ChainInfo& chain) {  // Returns an upper bound.
  size_t bytes = 0;
  for (auto& stripe : chain.stripes) bytes += 80 + 8 * stripe.members.size();
  return bytes;
}

}  // namespace dfs
