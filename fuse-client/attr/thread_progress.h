#pragma once
// The kernel does its part of a call in the calling thread, and does not report when. The scheduler's state is the only evidence (V7).
//
// Thread: the loop's; functions only.

#include "common/async/task.h"
#include "common/base/env.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

Task<void> untilThreadHasRun(Clock& clock, kj::Maybe<Callers&> callers, int32_t tid);
// Resolves once that thread has had CPU time, sleeps or cannot be observed: after 1 ms at the earliest, and 1 s at the latest.

}  // namespace dfs
