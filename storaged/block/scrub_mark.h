#pragma once
// Manages the empty file `unverified`. It exists from the first sign of widespread damage until a
// scrub has read every block (H13), so that a restart does not forget the damage. It needs no data
// block, and older releases ignore it.
//
// Thread: the loop's. The disk outlives the calls.

#include "common/async/task.h"
#include "common/base/env.h"

namespace dfs {

Task<bool> hasScrubMark(Disk& disk);    // Also returns true if that cannot be determined.
Task<Errno> setScrubMark(Disk& disk);   // The mark is durable.
Task<void> clearScrubMark(Disk& disk);  // Ignores errors. A mark that stays costs another scrub.

}  // namespace dfs
