#pragma once
// Records which requests of an evicted session took effect without the client's knowledge. The
// client asks when it returns, so that it repeats none of them (D5). Persisted from format 11 on;
// README.md has the record.
//
// Thread: the loop's.

#include "nameserver/meta/store.h"

#include <optional>

namespace dfs::meta {

inline constexpr size_t kEvictedSessionsKept = 4096;  // The most recently evicted are kept.

void keepAppliedRequests(Store& store, SessionId session);
// Call this before the session's stored answers are erased.

std::optional<std::vector<uint64_t>> appliedRequestsOf(Store& store, SessionId session);
// Returns the requests' sequence numbers in ascending order. Returns nothing if there is no record,
// in which case any request may have been applied.

}  // namespace dfs::meta
