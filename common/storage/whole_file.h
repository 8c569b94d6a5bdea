#pragma once
// Small files that are replaced as a whole.
//
// Thread: the loop's. The disk outlives each call.

#include "common/async/task.h"
#include "common/base/env.h"

#include <string>

namespace dfs {

Task<Errno> replaceFile(Disk& disk, std::string name, std::string draft, std::string contents);
// Writes `draft`, which is in the same directory, and renames it, durably. A crash or an error leaves the old contents or the new
// ones, and perhaps the draft. Err: NO_SPACE, IO.

}  // namespace dfs
