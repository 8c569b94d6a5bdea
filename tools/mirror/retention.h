#pragma once
// Which of a mirror's copies age out (E7). Pure functions.

#include "fuse-client/vfs/snapshots.h"

namespace dfs {

std::vector<SnapshotInfo> surplusCopies(std::vector<SnapshotInfo> copies, uint32_t keep,
                                        int64_t reachSec);
// copies: newest first. Leaves `keep` of them, among them the first. The oldest go, but only once
// they are `reachSec` older than the first. Until then those go that follow another most closely.

}  // namespace dfs
