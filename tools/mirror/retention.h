#pragma once
// Decides which of a mirror's copies age out (E7). Pure functions.

#include "fuse-client/vfs/snapshots.h"

namespace dfs {

std::vector<SnapshotInfo> surplusCopies(std::vector<SnapshotInfo> copies, uint32_t keep,
                                        int64_t reachSec);
// Takes `copies` newest first, and returns those to remove so that `keep` remain, among them the
// newest. The oldest are removed, but only once they are `reachSec` older than the newest. Until
// then, it removes the copies that follow another most closely.

}  // namespace dfs
