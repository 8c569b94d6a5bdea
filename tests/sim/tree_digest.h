#pragma once
// Summarizes the names, modes, link counts, contents and extended attributes of a whole tree in one
// string.
//
// Thread: the simulator's.

#include "common/async/task.h"
#include "fuse-client/vfs/snapshots.h"
#include "tests/sim/model.h"

namespace dfs {

std::string digestOf(const ModelNode& top);
Task<Outcome<std::string>> digestOfSnapshot(Vfs& vfs, SnapshotInfo snapshot);

}  // namespace dfs
