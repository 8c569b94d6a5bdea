#pragma once
// The empty file `cloned` in a data directory records that another daemon was seen running with the
// same identity (N11). This directory's data is stale from then on, so its daemon must not take
// over when the other one restarts. PERSISTED.
//
// Thread: the loop's. The disk outlives the call.

#include "common/async/task.h"
#include "common/base/env.h"

namespace dfs {

inline constexpr const char* kCloneMark = "cloned";

Task<void> markAsClone(Disk& disk);  // Creates the mark, then throws with a message for the user.
Task<void> refuseIfMarked(Disk& disk);  // Throws with the same message if the mark exists.

}  // namespace dfs
