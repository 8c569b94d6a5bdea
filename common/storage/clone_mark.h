#pragma once
// The empty file `cloned` in a data directory: another daemon was seen running with its identity (N11).
// Its data is stale from then on, so it must not take over when that one restarts. PERSISTED.
//
// Thread: the loop's. The disk outlives the call.

#include "common/async/task.h"
#include "common/base/env.h"

namespace dfs {

inline constexpr const char* kCloneMark = "cloned";

Task<void> markAsClone(Disk& disk);     // then throws a sentence
Task<void> refuseIfMarked(Disk& disk);  // throws that sentence

}  // namespace dfs
