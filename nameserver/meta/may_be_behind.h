#pragma once
// Marks a chain member that, after a restore, may have the chain's newest data, or data that is
// older than the restored metadata (H6). It is compared with the other members, but the chain does
// not resume with such members alone.
//
// PERSISTED: such a member is LAST_SERVING, or has been chosen among those to lead the comparison,
// and has this value as its `servedFrom`.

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
