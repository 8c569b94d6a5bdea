#pragma once
// Decides which entries of the trash make up the last deletion.
//
// A tree is deleted name by name, and may follow other deletions without a pause: git removes its
// lock files a millisecond before `rm -r` starts. So this goes by the deleting process where that
// is known.
//
// Thread: any. A pure function.

#include "fuse-client/paths/history.h"

namespace dfs {

void keepLastRemoval(std::vector<Trash::Item>& newestFirst);
// Erases the other entries, and keeps the order. A list that is not empty keeps at least one entry.

}  // namespace dfs
