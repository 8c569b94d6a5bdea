#pragma once
// The file `nameservers`: the members of the group as this store has heard of them last, so that it can start while those that it is
// configured with are down. One address a line. A torn one only costs dials in vain.
//
// Thread: the loop's. The Env outlives the call.

#include "common/async/task.h"
#include "common/base/env.h"

#include <string>
#include <vector>

namespace dfs {

Task<std::vector<std::string>> readKnownMembers(Env* env);  // none if there is no such file
Task<void> writeKnownMembers(Env* env,
                             std::vector<std::string> addresses);  // as far as the disk allows

}  // namespace dfs
