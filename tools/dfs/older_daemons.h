#pragma once
// Which daemons still run an older version: an upgrade restarts none.
//
// Thread: main's.

#include "tools/dfs/verb.h"

#include <nlohmann/json_fwd.hpp>

namespace dfs {

void noteOlderDaemons(ClusterClient& cluster, nlohmann::json& status);
// Adds a notice to the name server's status if any is older than this program or than another one. The name server may be too old to
// know, so stores are asked from here, for half a second at most.

}  // namespace dfs
