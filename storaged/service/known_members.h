#pragma once
// The file `nameservers`: the addresses of the name servers that this store last heard of, one per
// line. With them the store can start while the name servers in its configuration are down. A torn
// file only causes failed connection attempts.
//
// Thread: the loop's. The Env outlives the call.

#include "common/async/task.h"
#include "common/base/env.h"

#include <string>
#include <vector>

namespace dfs {

Task<std::vector<std::string>> readKnownMembers(Env* env);
// Returns an empty list if the file is missing or unreadable.

Task<void> writeKnownMembers(Env* env, std::vector<std::string> addresses);
// Logs a warning if the file cannot be written.

}  // namespace dfs
