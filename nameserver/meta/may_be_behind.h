#pragma once
// A member that, after a restore, may have the newest of its chain or something older than the restored names (H6). It is compared with
// the others, but the chain does not go on with such members alone.
//
// PERSISTED: it is LAST_SERVING, or the chosen one of these, and has this in place of `servedFrom`.

#include "common/cluster/view.h"

namespace dfs {

inline constexpr uint64_t kMayBeBehind = UINT64_MAX;

inline ChainMember toBeCompared(const ChainInfo& chain, const ChainMember& m) {
  bool chosen = m.state == MemberState::SYNCING && chain.servingCount() == 0;
  bool whole = chosen || m.state == MemberState::SERVING || m.state == MemberState::LAST_SERVING;
  return {m.node, MemberState::LAST_SERVING,
          whole && m.servedFrom != kMayBeBehind ? 0 : kMayBeBehind};
}

}  // namespace dfs
