#pragma once
// Mutual exclusion between all requests of all gateways, by locks on single bytes of one file.
// Whoever checks a condition and then changes a name holds that name's turn.
//
// Thread: the loop's. A turn ends with its object, or with the session of its gateway (S2).

#include "tools/gateway/state/state.h"

namespace dfs::gateway {

using Turn = OpenFile;

Task<Turn> takeTurn(State& state, std::vector<std::string> subjects, uint64_t patienceMs);
// All of them, in an order that is the same for everybody. 503 when the time is over.

std::string subjectOf(InodeId directory, const std::string& name);
std::string subjectOf(const Spot& spot);

}  // namespace dfs::gateway
