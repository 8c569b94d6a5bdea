#pragma once
// Which requests of an evicted session took effect without its knowledge. Its client asks when it
// returns, so that it repeats none of them (D5). Persisted from format 11 on; README.md has the record.
//
// Thread: the loop's.

#include "nameserver/meta/store.h"

#include <optional>

namespace dfs::meta {

inline constexpr size_t kEvictedSessionsKept = 4096;  // the latest

void keepAppliedRequests(Store& store, SessionId session);  // before its answers are erased
std::optional<std::vector<uint64_t>> appliedRequestsOf(Store& store, SessionId session);
// Their sequence numbers, ascending. None: there is no record, so any may have been applied.

}  // namespace dfs::meta
