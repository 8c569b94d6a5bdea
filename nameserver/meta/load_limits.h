#pragma once
// The stored load limits. Persisted: one record under MetaKey::LOAD_LIMITS, absent if there are
// none.
//
// Thread: the loop's.

#include "common/base/load_limit.h"
#include "nameserver/meta/store.h"

namespace dfs::meta {

std::vector<LoadLimit> loadLimitsAt(Store& store, Time now);
// Returns the limits that have not expired: first those of users by uid, then those of machines by
// name.

Errno setLoadLimit(Store& store, const LoadLimit& limit, Time now);
// command.capnp describes this command.

}  // namespace dfs::meta
