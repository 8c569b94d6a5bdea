#pragma once
// Stores as text.
//
// Thread: any; values only.

#include "common/cluster/view.h"
#include "common/status/cluster.h"

namespace dfs {

std::string nodeTable(const std::vector<status::Store>& stores);   // dfs node ls
std::string scrubTable(const std::vector<status::Store>& stores);  // dfs scrub status

const char* memberStateText(MemberState state);  // of a store in a chain: "resyncing"

}  // namespace dfs
