#pragma once
// The empty file `unverified`. It exists from the first sign of wide damage until a scrub has read every block (H13), so that a restart
// does not forget it. It needs no data block, and older releases ignore it.
//
// Thread: the loop's. The disk outlives the calls.

#include "common/async/task.h"
#include "common/base/env.h"

namespace dfs {

Task<bool> hasScrubMark(Disk& disk);    // also if that cannot be told
Task<Errno> setScrubMark(Disk& disk);   // durably
Task<void> clearScrubMark(Disk& disk);  // a mark that stays costs another scrub

}  // namespace dfs
