#pragma once
// The text of one difference between two snapshots, as dfs(1) describes it.
//
// Thread: any.

#include "fuse-client/paths/snapshot_diff.h"

namespace dfs {

std::string changeLine(const PathChange& change, bool nulTerminated = false);
// The result includes the final newline or NUL.

}  // namespace dfs
