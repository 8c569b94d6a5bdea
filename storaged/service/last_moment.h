#pragma once
// The file `moment`: the last moment of the cluster's history that this store was told (N6). 64 bytes, little-endian: magic "DFSMOMNT",
// leap, term, name, index, checksum, activeMs, checksum. Zeros fill the rest of a page.
// Written in place: a crash leaves the old one, the new one, or none.
//
// Thread: the loop's. The Env outlives the call.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/cluster/moment.h"

namespace dfs {

Task<Moment> readMoment(Env* env);
// That of nobody if there is none, or a torn one.
Task<Errno> writeMoment(Env* env, Moment moment);
// Durable when it resolves with OK.

}  // namespace dfs
