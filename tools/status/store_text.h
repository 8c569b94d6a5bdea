#pragma once
// Stores as text.
//
// Thread: any; values only.

#include "common/cluster/view.h"
#include "common/status/cluster.h"

namespace dfs {

std::string nodeTable(const std::vector<status::Store>& stores);   // The output of `dfs node ls`.
std::string scrubTable(const std::vector<status::Store>& stores);  // For `dfs scrub status`.

const char* memberStateText(MemberState state);
// Describes the state of a store in a chain, like "resyncing".

}  // namespace dfs
