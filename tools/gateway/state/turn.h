#pragma once
// A Turn is a lock that excludes all other requests of all gateways. It consists of locks on single
// bytes of one file. Whoever checks a condition and then changes a name holds that name's Turn.
//
// Thread: the loop's. A Turn is released when its object is destroyed, or when its gateway's
// session ends (S2).

#include "tools/gateway/state/state.h"

namespace dfs::gateway {

using Turn = OpenFile;

Task<Turn> takeTurn(State& state, std::vector<std::string> subjects, uint64_t patienceMs);
// Locks all subjects, in an order that is the same for all callers. Refuses (503) after the
// timeout, `patienceMs`.

std::string subjectOf(InodeId directory, const std::string& name);
std::string subjectOf(const Spot& spot);

}  // namespace dfs::gateway
