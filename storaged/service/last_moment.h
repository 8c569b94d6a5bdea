#pragma once
// The file `moment`: the last log position that the name server has sent to this store (N6). It has
// 64 bytes, little-endian: magic "DFSMOMNT", leap, term, name, index, checksum, activeMs, checksum.
// Zeros fill the rest of a page.
// The file is written in place, so a crash leaves the old position, the new one, or none.
//
// Thread: the loop's. The Env outlives the call.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/cluster/moment.h"

namespace dfs {

Task<Moment> readMoment(Env* env);
// Returns an empty Moment if the file is missing, unreadable or torn.
Task<Errno> writeMoment(Env* env, Moment moment);
// The position is durable when the task resolves with OK.

}  // namespace dfs
