#pragma once
// Which entries of the trash make up what was deleted last.
//
// A tree goes name by name, and may follow other deletions without a pause: git removes its lock files
// a millisecond before `rm -r` starts. So this goes by the deleting process where that is known.
//
// Thread: any. A pure function.

#include "fuse-client/paths/history.h"

namespace dfs {

void keepLastRemoval(std::vector<Trash::Item>& newestFirst);
// Leaves at least one of any, and their order.

}  // namespace dfs
